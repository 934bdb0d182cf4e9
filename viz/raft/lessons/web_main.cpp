// The entry point of the lessons' engine as WebAssembly (cmake/web.cmake). It runs in a worker
// (viz/ui/lessons/file/worker.js), which sets the members of `Module` that these functions use.

#include "viz/raft/lessons/replay.hpp"

#include <boost/json/serialize.hpp>
#include <boost/json/src.hpp>

#include <emscripten.h>
#include <string>

// clang-format off
EM_JS(void, copy_script, (char* to), { HEAPU8.set(Module["script"], to); })
EM_JS(void, announce_line, (std::size_t line), { Module["onLine"](line); })
EM_JS(void, pass_text, (const char* text, std::size_t size), {
  Module["text"] = HEAPU8.slice(text, text + size);
})
// clang-format on

// Replays the `size` bytes of Module.script, and leaves the result or the error in Module.text.
// Returns 0 for a result, 1 for an error in the line that was announced last, and 2 if the memory
// has run out. A broken invariant aborts.
extern "C" EMSCRIPTEN_KEEPALIVE int replay(std::size_t size) {
  try {
    std::string script(size, '\0');
    copy_script(script.data());
    const std::string json = boost::json::serialize(graftd::lessons::replay(script, announce_line));
    pass_text(json.data(), json.size());
    return 0;
  } catch (const graftd::lessons::LineError& error) {
    const std::string_view message = error.what();
    announce_line(error.line());
    pass_text(message.data(), message.size());
    return 1;
  } catch (const std::bad_alloc&) {
    return 2;
  }
}
