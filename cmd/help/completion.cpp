#include "cmd/help/completion.hpp"

#include "cmd/cli/parsing/command.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

namespace graftd::help {
namespace {

constexpr std::string_view bash_script =
    R"sh(# bash completion for graftd, printed by: graftd completion bash
_graftd() {
  local words=() rest=$COMP_LINE word last i
  # Bash breaks words at = and :, and graftd wants them whole.
  for ((i = 0; i <= COMP_CWORD; i++)); do
    word=${COMP_WORDS[i]}
    if [[ $i -gt 0 && $rest != [[:space:]]* ]]; then
      words[${#words[@]}-1]+=$word
    else
      words+=("$word")
    fi
    rest=${rest#"${rest%%[![:space:]]*}"}
    rest=${rest#"$word"}
  done
  last=${words[${#words[@]}-1]}
  [[ $word == [=:]* ]] && word=
  COMPREPLY=()
  while IFS=$'\t' read -r i _; do
    COMPREPLY+=("${i#"${last%"$word"}"}")
  done < <("${1/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _graftd graftd
)sh";

constexpr std::string_view zsh_script = R"sh(#compdef graftd
# zsh completion for graftd, printed by: graftd completion zsh
_graftd() {
  local line
  local -a offers
  while IFS= read -r line; do
    offers+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
  done < <(${~words[1]} __complete "${(@Q)words[2,CURRENT]}" 2>/dev/null)
  if (( $#offers )); then
    _describe -t commands graftd offers
  else
    _files
  fi
}
if [[ $funcstack[1] == _graftd ]]; then
  _graftd "$@"
else
  compdef _graftd graftd
fi
)sh";

constexpr std::string_view fish_script =
    R"sh(# fish completion for graftd, printed by: graftd completion fish
function __graftd_candidates
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l offers ($words[1] __complete $words[2..-1] "$current" 2>/dev/null)
    if set -q offers[1]
        printf '%s\n' $offers
    else
        __fish_complete_path "$current"
    end
end
complete -c graftd -f -a '(__graftd_candidates)'
)sh";

std::string without_dashes(const std::string& word) {
  return word.substr(std::min<std::size_t>(word.starts_with("--") ? 2 : 1, word.size()));
}

// Scans the finished words to find the current command and any flag that awaits its value, then
// collects the candidates for the last word.
class Completer {
 public:
  Completer(const cli::Command& graftd, const std::vector<std::string>& words)
      : words_(words), command_(&graftd) {}

  std::vector<Candidate> complete() {
    const std::string last = words_.empty() ? "" : words_.back();
    for (std::size_t i = 0; i + 1 < words_.size(); ++i) {
      consume_word(words_[i]);
    }
    const std::size_t equals = last.find('=');
    if (pending_flag_ != nullptr) {
      add_value_candidates(*pending_flag_, "");
    } else if (flags_ended_ || !last.starts_with('-')) {
      add_command_candidates();
    } else if (equals == std::string::npos) {
      add_flag_candidates(last.starts_with("--") ? "--" : "-");
    } else if (const cli::Flag* flag = find_flag(last.substr(0, equals))) {
      add_value_candidates(*flag, last.substr(0, equals + 1));
    }
    std::erase_if(candidates_,
                  [&](const Candidate& candidate) { return !candidate.word.starts_with(last); });
    return std::move(candidates_);
  }

 private:
  // A flag may come before the subcommand that declares it.
  const cli::Flag* find_flag(const std::string& word) const {
    const std::string name = without_dashes(word);
    const cli::Flag* flag = command_->find_flag(name);
    return flag != nullptr ? flag : command_->find_flag_in_subtree(name);
  }

  void consume_word(const std::string& word) {
    if (pending_flag_ != nullptr) {
      pending_flag_ = nullptr;
    } else if (word == "--") {
      flags_ended_ = true;
    } else if (!flags_ended_ && word.starts_with('-') && word.size() > 1) {
      const cli::Flag* flag = find_flag(word);
      if (flag != nullptr && flag->takes_value() && !flag->has_optional_value()) {
        pending_flag_ = flag;
      }
    } else if (const cli::Command* next =
                   operand_count_ == 0 ? command_->find_command(word) : nullptr) {
      // The operands of `graftd help` are completed like a command line of their own.
      if (next->full_name() != "graftd help") {
        command_ = next;
      }
    } else {
      ++operand_count_;
    }
  }

  // Adds the choices of a flag whose placeholder has the form "a|b|c".
  void add_value_candidates(const cli::Flag& flag, const std::string& prefix) {
    const std::string choices = flag.value_name();
    if (!choices.contains('|')) {
      return;
    }
    for (const auto choice : std::views::split(choices, '|')) {
      candidates_.push_back(
          {.word = prefix + std::string(choice.begin(), choice.end()), .description = {}});
    }
  }

  void add_flag_candidates(const std::string& dashes) {
    for (const cli::Flag* flag : command_->listed_flags()) {
      candidates_.push_back({.word = dashes + flag->name(), .description = flag->help()});
    }
    candidates_.push_back({.word = dashes + "help", .description = "show help for this command"});
    if (!command_->program().spec().main_flags.empty()) {
      candidates_.push_back({.word = dashes + "help-all", .description = "describe all flags"});
    }
  }

  void add_command_candidates() {
    if (operand_count_ > 0) {
      return;
    }
    for (const cli::Command* command : command_->commands()) {
      candidates_.push_back({.word = command->name(), .description = command->spec().summary});
    }
    if (command_->spec().complete) {
      // The callback gets the words between the top-level command (such as `client`) and the word
      // being completed.
      const std::vector<std::string> typed(words_.begin() + 1, words_.end() - 1);
      for (const std::string& word : command_->spec().complete(typed)) {
        candidates_.push_back({.word = word, .description = {}});
      }
    }
  }

  const std::vector<std::string>& words_;
  const cli::Command* command_;
  const cli::Flag* pending_flag_ = nullptr;  // The flag whose value is the next word, or null.
  bool flags_ended_ = false;
  std::size_t operand_count_ = 0;
  std::vector<Candidate> candidates_;
};

}  // namespace

std::vector<Candidate> completion_candidates(const cli::Command& graftd,
                                             const std::vector<std::string>& words) {
  return Completer(graftd, words).complete();
}

std::string format_candidates(const std::vector<Candidate>& candidates) {
  std::string text;
  for (const Candidate& candidate : candidates) {
    text += fmt::format("{}\t{}\n", candidate.word, candidate.description);
  }
  return text;
}

std::string completion_script(std::string_view shell) {
  if (shell == "bash") {
    return std::string(bash_script);
  }
  if (shell == "zsh") {
    return std::string(zsh_script);
  }
  if (shell == "fish") {
    return std::string(fish_script);
  }
  throw cli::UsageError("completion takes bash, zsh or fish: graftd completion bash");
}

}  // namespace graftd::help
