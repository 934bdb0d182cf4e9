#include "cmd/suggest_line.hpp"

#include "cmd/quoting.hpp"
#include "cmd/suggest_command.hpp"
#include "cmd/suggest_flag.hpp"
#include "cmd/usage_check.hpp"

#include <algorithm>
#include <utility>

namespace graftd {
namespace {

using Words = std::vector<std::string>;

// Flags may stand before the command that knows them.
void add_flags_below(const Manual& manual, std::vector<FlagText>& flags) {
  for (const Manual& command : manual.commands) {
    flags.insert(flags.end(), command.flags.begin(), command.flags.end());
    add_flags_below(command, flags);
  }
}

std::vector<FlagText> flags_from(const std::vector<const Manual*>& path) {
  std::vector<FlagText> flags = flags_of(path);
  add_flags_below(*path.back(), flags);
  return flags;
}

bool has_flag(const std::vector<FlagText>& flags, const std::string& name) {
  return std::ranges::find(flags, name, &FlagText::name) != flags.end();
}

bool takes_next_word(const std::vector<FlagText>& flags, const std::string& argument) {
  const auto flag = std::ranges::find(flags, flag_name(argument), &FlagText::name);
  return flag != flags.end() && !flag->value.empty() && !flag->value_optional &&
         argument.find('=') == std::string::npos;
}

// Reads a line as the programs do, and writes it down as it was meant.
class Reader {
 public:
  explicit Reader(const Manual& graftd) : path_{&graftd} {}

  Words read(const Words& words) {
    rest_ = words;
    while (!rest_.empty() && !unsure_) {
      if (rest_.front() == "--") {
        operands_ += rest_.size() - 1;
        keep(rest_.size());
      } else if (is_flag(rest_.front())) {
        read_flag();
      } else {
        read_word();
      }
    }
    operands_ += behind_.size();
    meant_.insert(meant_.end(), behind_.begin(), behind_.end());
    return std::move(meant_);
  }

  // What the line leads to, when it was read.
  const std::vector<const Manual*>& path() const { return path_; }

  std::string_view lack() const { return lack_; }

  bool is_unsure() const { return unsure_; }

  bool can_be_typed() const {
    return for_help_ ? operands_ == 0 : is_whole(path_, flags_, operands_);
  }

 private:
  void keep(std::size_t count) {
    for (; count > 0 && !rest_.empty(); --count) {
      meant_.push_back(std::move(rest_.front()));
      rest_.erase(rest_.begin());
    }
  }

  void enter(const std::string& command) {
    if (const Manual* next = find_command(*path_.back(), command)) {
      path_.push_back(next);
    }
    if (path_.size() == 2 && path_.back()->name == "help") {
      path_.pop_back();  // what follows is a line of its own
      for_help_ = true;
    }
    if (path_.size() == 2 && path_.back()->name == "client") {
      if (auto strange = find_strange_flag(rest_)) {
        rest_ = std::move(strange->meant);
      }
    }
  }

  void read_word() {
    const Manual& manual = *path_.back();
    if (operands_ > 0 || manual.commands.empty()) {
      ++operands_;
      return keep(1);
    }
    if (find_command(manual, rest_.front()) != nullptr) {
      keep(1);
      return enter(meant_.back());
    }
    const std::string_view lack = lack_at(manual, rest_);
    lack_ = lack_.empty() ? lack : lack_;
    const std::optional<Guess> guess = guess_command(path_, rest_, !lack.empty());
    if (!guess) {
      ++operands_;
      return keep(1);
    }
    unsure_ = !guess->sure;
    rest_.erase(rest_.begin(), rest_.begin() + static_cast<std::ptrdiff_t>(guess->typed));
    // What it means may have a flag: "-w get".
    rest_.insert(rest_.begin(), guess->meant.begin(), guess->meant.end());
    while (unsure_ && !rest_.empty() && find_command(*path_.back(), rest_.front()) != nullptr) {
      keep(1);
      enter(meant_.back());
    }
  }

  // Who knows the flag; `word` is the first behind all flags.
  const Manual* program_for(const std::string& flag, const std::string& word) const {
    const Manual* first = nullptr;
    for (const Manual& program : path_.front()->commands) {
      if (!has_flag(flags_from({path_.front(), &program}), flag)) {
        continue;
      }
      if (find_command(program, word) != nullptr) {
        return &program;
      }
      first = first == nullptr ? &program : first;
    }
    return first;
  }

  // A flag before its program: "graftd -id node0", "graftd -endpoints a:1 client get k".
  void enter_program_of(const std::string& flag) {
    const std::vector<FlagText> all = flags_from(path_);
    std::size_t at = 0;
    while (at < rest_.size() && is_flag(rest_[at])) {
      at += takes_next_word(all, rest_[at]) ? 2U : 1U;
    }
    const std::string word = at < rest_.size() ? rest_[at] : "";
    const Manual* program = find_command(*path_.front(), word);
    if (program != nullptr) {
      rest_.erase(rest_.begin() + static_cast<std::ptrdiff_t>(at));
    } else {
      program = program_for(flag, word);
    }
    if (program != nullptr) {
      meant_.push_back(program->name);
      enter(program->name);
    }
  }

  void read_flag() {
    if (path_.size() == 1) {
      enter_program_of(flag_name(rest_.front()));
    }
    const std::vector<FlagText> flags = flags_from(path_);
    Words names = {"help", "h", "version"};
    for (const FlagText& flag : flags) {
      names.push_back(flag.name);
    }
    const std::string name = flag_name(rest_.front());
    if (std::ranges::find(names, name) == names.end()) {
      lack_ = lack_.empty() ? lack_of_flag(path_, name) : lack_;
      const std::optional<MeantFlag> meant = correct_flag(names, rest_.front());
      if (meant && meant->name.empty()) {
        return read_operand_of_flag();
      }
      if (meant) {
        replace_flag(*meant);
      }
    }
    keep_flag(flags);
  }

  // "members remove -id=node2"; it comes behind what stands alone, as --peer-urls does.
  void read_operand_of_flag() {
    const bool names_members = path_.back()->operands.find("ID") != std::string::npos;
    const std::size_t equals = rest_.front().find('=');
    if (!names_members || (equals == std::string::npos && rest_.size() == 1)) {
      return keep_flag({});
    }
    const std::size_t words = equals == std::string::npos ? 2 : 1;
    behind_.push_back(words == 2 ? rest_[1] : rest_[0].substr(equals + 1));
    rest_.erase(rest_.begin(), rest_.begin() + static_cast<std::ptrdiff_t>(words));
  }

  void replace_flag(const MeantFlag& meant) {
    std::string& flag = rest_.front();
    const std::size_t equals = std::min(flag.find('='), flag.size());
    const std::string value = flag.substr(equals);
    flag = "-" + meant.name;
    if (!meant.value.empty()) {
      rest_.insert(rest_.begin() + 1, meant.value);
    } else if (value.empty() && rest_.size() > 1) {
      rest_[1].insert(0, meant.before_value);
    } else if (!value.empty()) {
      flag += "=" + meant.before_value + value.substr(1);
    }
  }

  // The shell has cut "-endpoints a:1, b:2 get k" in two.
  void join_list(std::size_t at) {
    while (at + 1 < rest_.size() && rest_[at].ends_with(',') && !is_flag(rest_[at + 1])) {
      if (find_command(*path_.back(), rest_[at + 1]) != nullptr) {
        rest_[at].pop_back();
        return;
      }
      rest_[at] += rest_[at + 1];
      rest_.erase(rest_.begin() + static_cast<std::ptrdiff_t>(at) + 1);
    }
  }

  void keep_flag(const std::vector<FlagText>& flags) {
    const std::string name = flag_name(rest_.front());
    const bool with_next = takes_next_word(flags, rest_.front());
    const auto flag = std::ranges::find(flags, name, &FlagText::name);
    if (flag != flags.end() && flag->value.ends_with(",...")) {
      join_list(with_next ? 1 : 0);
    }
    const std::string& last = rest_[with_next && rest_.size() > 1 ? 1 : 0];
    const std::size_t equals = last.find('=');
    flags_.push_back({.name = name,
                      .value = &last != &rest_.front()       ? last
                               : equals == std::string::npos ? ""
                                                             : last.substr(equals + 1)});
    keep(with_next ? 2 : 1);
  }

  std::vector<const Manual*> path_;
  Words rest_;
  Words meant_;
  Words behind_;  // operands that stood in flags
  std::vector<TypedFlag> flags_;
  std::size_t operands_ = 0;
  std::string_view lack_;
  bool for_help_ = false;
  bool unsure_ = false;
};

// Whether the programs would take it.
bool can_be_typed(const Manual& graftd, const Words& words) {
  Reader reader(graftd);
  return reader.read(words) == words && reader.can_be_typed();
}

}  // namespace

std::optional<std::string> corrected_line(const Manual& graftd, const Words& words) {
  Reader reader(graftd);
  const Words meant = reader.read(words);
  if (meant == words || reader.is_unsure() || !can_be_typed(graftd, meant)) {
    return std::nullopt;
  }
  std::string line = "graftd";
  // What is said here ends up in logs, so a token is not repeated.
  bool is_secret = false;
  for (const std::string& word : meant) {
    const bool names_token = is_flag(word) && flag_name(word) == "token";
    const bool has_value = word.find('=') != std::string::npos;
    line += is_secret                  ? " TOKEN"
            : names_token && has_value ? " -token=TOKEN"
                                       : " " + for_shell(word, "~");
    is_secret = names_token && !has_value;
  }
  return line;
}

std::string line_for_help(const Manual& graftd, const Words& words) {
  Reader reader(graftd);
  reader.read(words);
  return words_of(reader.path()) + " --help";
}

std::string lack_in(const Manual& graftd, const Words& words) {
  Reader reader(graftd);
  reader.read(words);
  return std::string(reader.lack());
}

}  // namespace graftd
