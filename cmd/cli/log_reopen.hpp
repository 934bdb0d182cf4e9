#pragma once

namespace graftd::cli {

// From here on SIGHUP does not end this process: it opens anew what it writes, as those expect who
// rename logs and begin others. That is the file of events, and standard output and standard error
// where they are files. What cannot be opened stays as it is, and a line says so. The folder of
// -certs is read anew, too. Nor does the process end when the reader of its output has left.
void install_sighup_handler();

}  // namespace graftd::cli
