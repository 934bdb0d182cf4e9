#include "cmd/help/completion.hpp"

#include "cmd/subcommands.hpp"

#include <algorithm>
#include <optional>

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

// Flags may stand before the command that knows them.
std::optional<FlagText> find_flag(const std::vector<FlagText>& flags,
                                  const Manual& manual,
                                  const std::string& name) {
  const auto found = std::ranges::find(flags, name, &FlagText::name);
  if (found != flags.end()) {
    return *found;
  }
  for (const Manual& command : manual.commands) {
    if (const auto flag = find_flag(command.flags, command, name)) {
      return flag;
    }
  }
  return std::nullopt;
}

class Completion {
 public:
  Completion(const Manual& graftd, const std::vector<std::string>& words)
      : words_(words), path_{&graftd} {}

  std::vector<Candidate> read() {
    const std::string last = words_.empty() ? "" : words_.back();
    for (std::size_t i = 0; i + 1 < words_.size(); ++i) {
      take(words_[i]);
    }
    const std::size_t equals = last.find('=');
    if (awaited_) {
      offer_values(*awaited_, "");
    } else if (flags_end_ || !last.starts_with('-')) {
      offer_commands();
    } else if (equals == std::string::npos) {
      offer_flags(last.starts_with("--") ? "--" : "-");
    } else if (const auto flag = flag_of(last.substr(0, equals))) {
      offer_values(*flag, last.substr(0, equals + 1));
    }
    std::erase_if(offers_, [&](const Candidate& one) { return !one.word.starts_with(last); });
    return std::move(offers_);
  }

 private:
  std::optional<FlagText> flag_of(const std::string& word) const {
    return find_flag(flags_of(path_), *path_.back(), without_dashes(word));
  }

  void take(const std::string& word) {
    if (awaited_) {
      awaited_.reset();
    } else if (word == "--") {
      flags_end_ = true;
    } else if (!flags_end_ && word.starts_with('-') && word.size() > 1) {
      awaited_ = flag_of(word);
      if (awaited_ && (awaited_->value.empty() || awaited_->value_optional)) {
        awaited_.reset();
      }
    } else if (const Manual* next = operands_ == 0 ? find_command(*path_.back(), word) : nullptr) {
      // What follows help is a line of its own.
      if (path_.size() > 1 || next->name != "help") {
        path_.push_back(next);
      }
    } else {
      ++operands_;
    }
  }

  void offer_values(const FlagText& flag, const std::string& before) {
    const std::string& choices = flag.value;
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
    for (const FlagText& flag : flags_of(path_)) {
      offers_.push_back({.word = dashes + flag.name, .what = flag.what});
    }
    offers_.push_back({.word = dashes + "help", .what = "show help for this command"});
  }

  void offer_commands() {
    const Manual& manual = *path_.back();
    if (operands_ > 0) {
      return;
    }
    for (const Manual& command : manual.commands) {
      offers_.push_back({.word = command.name, .what = command.summary});
    }
    if (manual.offer) {
      // Of the program, such as client, and all but the last word.
      const std::vector<std::string> typed(words_.begin() + 1, words_.end() - 1);
      for (const std::string& word : manual.offer(typed)) {
        offers_.push_back({.word = word, .what = {}});
      }
    }
  }

  const std::vector<std::string>& words_;
  std::vector<const Manual*> path_;
  std::optional<FlagText> awaited_;  // the next word is its value
  bool flags_end_ = false;
  std::size_t operands_ = 0;
  std::vector<Candidate> offers_;
};

}  // namespace

std::vector<Candidate> candidates(const Manual& graftd, const std::vector<std::string>& words) {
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
