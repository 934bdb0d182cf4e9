# The units in which the product is compiled. A unit is one static library and, in a unity build
# (unity.cmake), one translation unit. Larger units share more templates, and so take less time in
# all. None may need more memory than jobs.cmake allows for a job.
#
# A source file belongs to the unit with the longest folder that contains it, so a new module needs
# no entry here.

# graftd_unit(NAME HEADERS [COLD] FOLDER...)
# HEADERS is a set of precompiled headers (precompiled.cmake). No user notices the speed of a COLD
# unit, so it is compiled with -Og, in about half the time of -O2.
macro(graftd_unit name headers)
  cmake_parse_arguments(unit COLD "" "" ${ARGN})
  list(APPEND graftd_units ${name})
  set(unit_${name}_headers ${headers})
  set(unit_${name}_is_cold ${unit_COLD})
  foreach(folder IN LISTS unit_UNPARSED_ARGUMENTS)
    set(unit_of_${folder} ${name})
  endforeach()
endmacro()

graftd_unit(state_machine std core)
graftd_unit(raft std core/raft core/integrity)
graftd_unit(replica std core/replica)
graftd_unit(formation std core/formation)
graftd_unit(files std store)
graftd_unit(storage std store/values store/log store/state)
graftd_unit(backups std store/etcd store/archive)
graftd_unit(formats json net/encoding net/health)
graftd_unit(sockets asio net)
graftd_unit(http asio net/http net/metrics)
graftd_unit(grpc asio net/http2 net/grpc net/sinks net/etcdclient)
graftd_unit(peers asio net/peers)
graftd_unit(service asio net/auth net/service)
graftd_unit(rest asio net/rest)
graftd_unit(etcd asio net/etcd)
graftd_unit(checks json viz)
graftd_unit(events json viz/server/ingest viz/server/eventlog)
graftd_unit(node asio cmd/node)
graftd_unit(tools asio viz/keys/archive cmd/cli/logging cmd/client/bench)

graftd_unit(lessons json COLD viz/raft/scenarios viz/raft/lessons)
graftd_unit(diagnosis json COLD viz/health viz/keys/values)
graftd_unit(vizor asio COLD viz/server viz/keys)
graftd_unit(cli asio COLD cmd/cli cmd/help cmd/cert cmd/chaos)
graftd_unit(startup asio COLD cmd/node/options cmd/node/preflight cmd/node/cluster cmd/etcd cmd/restore)
graftd_unit(commands asio COLD cmd)

# The mutation tests (test/simulation/mutants) replace individual object files in these units, which
# are therefore not merged into one file.
option(GRAFTD_MUTANTS "Build the libraries that the mutation tests need" OFF)
if(GRAFTD_MUTANTS)
  set(graftd_not_unity state_machine raft replica formation files storage)
endif()

# These files are compiled alone and without precompiled headers, because of the headers that they
# include. The simulator replaces the object file of store/failed_write.cpp.
set(graftd_separate_sources "^(core/hash/digest|net/sockets/tcp_counters|store/failed_write)\\.cpp$")

set(graftd_cold_options $<$<CONFIG:RelWithDebInfo>:-Og> $<$<CONFIG:RelWithDebInfo>:-g0>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  list(APPEND graftd_cold_options -Wno-maybe-uninitialized) # false positives at -Og
endif()
