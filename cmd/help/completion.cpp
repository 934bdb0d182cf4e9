#include "cmd/help/completion.hpp"

#include "cmd/cli/command.hpp"

#include <algorithm>

namespace graftd {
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

class Completion {
 public:
  Completion(const CliCommand& graftd, const std::vector<std::string>& words)
      : words_(words), command_(&graftd) {}

  std::vector<Candidate> read() {
    const std::string last = words_.empty() ? "" : words_.back();
    for (std::size_t i = 0; i + 1 < words_.size(); ++i) {
      take(words_[i]);
    }
    const std::size_t equals = last.find('=');
    if (awaited_ != nullptr) {
      offer_values(*awaited_, "");
    } else if (flags_end_ || !last.starts_with('-')) {
      offer_commands();
    } else if (equals == std::string::npos) {
      offer_flags(last.starts_with("--") ? "--" : "-");
    } else if (const CLI::Option* flag = flag_of(last.substr(0, equals))) {
      offer_values(*flag, last.substr(0, equals + 1));
    }
    std::erase_if(offers_, [&](const Candidate& one) { return !one.word.starts_with(last); });
    return std::move(offers_);
  }

 private:
  // A flag may come before the subcommand that declares it.
  const CLI::Option* flag_of(const std::string& word) const {
    const std::string name = without_dashes(word);
    const CLI::Option* flag = command_->find_flag(name);
    return flag != nullptr ? flag : command_->find_flag_in_subtree(name);
  }

  void take(const std::string& word) {
    if (awaited_ != nullptr) {
      awaited_ = nullptr;
    } else if (word == "--") {
      flags_end_ = true;
    } else if (!flags_end_ && word.starts_with('-') && word.size() > 1) {
      const CLI::Option* flag = flag_of(word);
      if (flag != nullptr && takes_value(*flag) && !has_optional_value(*flag)) {
        awaited_ = flag;
      }
    } else if (const CliCommand* next = operands_ == 0 ? command_->find_command(word) : nullptr) {
      // The operands of `graftd help` are completed like a command line of their own.
      if (next->full_name() != "graftd help") {
        command_ = next;
      }
    } else {
      ++operands_;
    }
  }

  void offer_values(const CLI::Option& flag, const std::string& before) {
    const std::string choices = value_name(flag);
    if (choices.find('|') == std::string::npos) {
      return;
    }
    for (std::size_t begin = 0; begin <= choices.size();) {
      const std::size_t end = std::min(choices.find('|', begin), choices.size());
      offers_.push_back({.word = before + choices.substr(begin, end - begin), .what = {}});
      begin = end + 1;
    }
  }

  void offer_flags(const std::string& dashes) {
    for (const CLI::Option* flag : command_->listed_flags()) {
      offers_.push_back({.word = dashes + flag_name(*flag), .what = flag->get_description()});
    }
    offers_.push_back({.word = dashes + "help", .what = "show help for this command"});
  }

  void offer_commands() {
    if (operands_ > 0) {
      return;
    }
    for (const CliCommand* command : command_->commands()) {
      offers_.push_back({.word = command->get_name(), .what = command->get_description()});
    }
    if (command_->spec().complete) {
      // Of the program, such as client, and all but the last word.
      const std::vector<std::string> typed(words_.begin() + 1, words_.end() - 1);
      for (const std::string& word : command_->spec().complete(typed)) {
        offers_.push_back({.word = word, .what = {}});
      }
    }
  }

  const std::vector<std::string>& words_;
  const CliCommand* command_;
  const CLI::Option* awaited_ = nullptr;  // the next word is its value
  bool flags_end_ = false;
  std::size_t operands_ = 0;
  std::vector<Candidate> offers_;
};

}  // namespace

std::vector<Candidate> candidates(const CliCommand& graftd, const std::vector<std::string>& words) {
  return Completion(graftd, words).read();
}

std::string candidate_lines(const std::vector<Candidate>& candidates) {
  std::string text;
  for (const Candidate& one : candidates) {
    text += one.word + "\t" + one.what + "\n";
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
  throw BadUsage("completion takes bash, zsh or fish: graftd completion bash");
}

}  // namespace graftd
