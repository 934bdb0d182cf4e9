#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd {

struct FlagText {
  std::string name;   // without dashes
  std::string value;  // what stands behind it: "FILE", "text|json|raw" or "..."; empty: nothing
  bool value_optional = false;  // and behind '=' if there is one
  std::string what;
  bool alone = false;  // the commands below do not know it
};

// What people type who come from other programs, and what it is here.
struct Habit {
  std::string_view typed;
  std::string_view meant;
};

// What others have and graftd has not: a command of theirs or a flag ("-prefix"), and the sentence
// that says so.
struct Lack {
  std::string_view typed;
  std::string_view sentence;
};

struct Note {
  std::string title;
  std::string text;
};

// What a command says of itself. Its help, its man page and what shells offer for it are made of
// this and of nothing else.
struct Manual {
  // Words that fit behind the typed ones.
  using Offer = std::function<std::vector<std::string>(const std::vector<std::string>& typed)>;

  std::string name;                  // as it is typed
  std::vector<std::string> aliases;  // are typed for it too
  std::string operands;              // what follows: "KEY VALUE"
  std::string summary;               // a part of a sentence
  std::string text;                  // sentences; a line is a paragraph
  std::vector<FlagText> flags;       // its commands know them too
  std::vector<Note> notes;           // are true of its commands too
  bool of_its_own = false;           // flags and notes above it are not its own
  bool changes = false;              // something: nobody is led to it by a word that is similar
  std::string examples;              // a command a line
  std::vector<Manual> commands;
  std::vector<Habit> habits;  // for its commands
  std::vector<Lack> lacks;
  Offer offer;
};

// By its name or an alias.
bool is_called(const Manual& manual, std::string_view word);

// The one of that name among the commands; nullptr when there is none.
const Manual* find_command(const Manual& manual, std::string_view word);

// What is wrong with these words as the names of commands; empty when they lead to one.
std::string fault_of_path(const Manual& program, const std::vector<std::string>& words);

// From the program to the command that `words` lead to, as far as they do.
std::vector<const Manual*> path_of(const Manual& program, const std::vector<std::string>& words);

// All that the last command of a path knows.
std::vector<FlagText> flags_of(const std::vector<const Manual*>& path);
std::vector<Note> notes_of(const std::vector<const Manual*>& path);

// "graftd client put"
std::string words_of(const std::vector<const Manual*>& path);

// "graftd client put [flags] KEY VALUE"
std::string usage_of(const std::vector<const Manual*>& path);

// What --help prints for the command that `words` lead to. `program` is one of graftd.
std::string help_text(const Manual& program, const std::vector<std::string>& words = {});

// Breaks lines between words, so that none is longer than `width` where that is possible; all but
// the first begin with `indent` blanks.
std::string wrapped(std::string_view text, std::size_t indent, std::size_t width);

}  // namespace graftd
