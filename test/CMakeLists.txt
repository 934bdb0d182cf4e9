# The test programs. Each test has a label, which names its suite in scripts/test.sh (test/run.py).

# Fifty programs are linked here, and mold links them several times faster than the default linker.
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=mold GRAFTD_HAS_MOLD)
set(linker -fuse-ld=bfd)
if(GRAFTD_HAS_MOLD AND NOT GRAFTD_SANITIZE)
  set(linker -fuse-ld=mold)
  add_link_options(${linker})
endif()

# The code under test is optimized. The tests use -Og, which compiles even faster than -O0.
add_library(graftd_test_settings INTERFACE)
target_link_libraries(graftd_test_settings INTERFACE doctest::doctest)
target_compile_options(graftd_test_settings INTERFACE ${graftd_cold_options})
# Omits the try block around each CHECK, so an exception fails the whole test case.
target_compile_definitions(graftd_test_settings INTERFACE DOCTEST_CONFIG_SUPER_FAST_ASSERTS)
# With clang 22 and later, doctest would name each test by its line, which is not unique in a unity build.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22)
  target_compile_options(graftd_test_settings INTERFACE -DDOCTEST_COUNTER=__COUNTER__ -Wno-c2y-extensions)
endif()

add_library(graftd_test_main OBJECT harness/main.cpp)
target_link_libraries(graftd_test_main PRIVATE graftd_settings graftd_test_settings)
target_compile_definitions(graftd_test_main PRIVATE GRAFTD_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

add_custom_target(graftd_unit_tests)

# graftd_add_test(NAME SOURCE... [HEADERS SET] LIBRARIES LIBRARY...)
# Adds a doctest program. SET is a set of precompiled headers (cmake/precompiled.cmake).
function(graftd_add_test name)
  cmake_parse_arguments(arg "" "HEADERS" "LIBRARIES" ${ARGN})
  # In a unity build, a local variable of one test may have the name of a constant in another file.
  graftd_unity(arg_UNPARSED_ARGUMENTS ${name} -Wno-shadow -Wshadow=local)
  add_executable(${name} ${arg_UNPARSED_ARGUMENTS})
  target_link_libraries(${name} PRIVATE graftd_settings graftd_test_settings graftd_test_main
                                        ${arg_LIBRARIES})
  if(NOT arg_HEADERS)
    set(arg_HEADERS std)
  endif()
  graftd_precompile(${name} ${arg_HEADERS} TEST)
  add_dependencies(graftd_unit_tests ${name})
  add_test(NAME ${name} COMMAND ${name} WORKING_DIRECTORY ${PROJECT_BINARY_DIR})
  set_tests_properties(${name} PROPERTIES LABELS unit)
endfunction()

# graftd_test_module(MODULE [SOURCE...] [LIBRARIES LIBRARY...])
# Builds all sources in test/MODULE as one program: cmd/chaos is tested by test/cmd_chaos_test in the
# build directory. SOURCE names fixtures that belong to the tests of other modules.
function(graftd_test_module module)
  cmake_parse_arguments(arg "" "" "LIBRARIES" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${module}/*.cpp)
  string(REPLACE "/" "_" name ${module})
  set(headers "")
  if(module MATCHES "/")
    get_target_property(headers graftd_${name} GRAFTD_HEADERS)
  endif()
  graftd_add_test(${name}_test ${sources} ${arg_UNPARSED_ARGUMENTS} HEADERS ${headers}
                  LIBRARIES graftd_${name} ${arg_LIBRARIES})
endfunction()

graftd_test_module(core)
graftd_test_module(core/event LIBRARIES graftd_core_raft)
graftd_test_module(core/kv)
graftd_test_module(core/raft)
graftd_test_module(core/replica)
graftd_test_module(core/formation)
graftd_test_module(store LIBRARIES graftd_sim_checked)
graftd_test_module(store/log store/scratch.cpp LIBRARIES graftd_core_formation)
graftd_test_module(store/state store/scratch.cpp)
graftd_test_module(store/etcd store/scratch.cpp LIBRARIES graftd_store_log)
graftd_test_module(store/archive)
graftd_test_module(net/encoding)
graftd_test_module(net/loop)
graftd_test_module(net/sockets)
graftd_test_module(net/clients)
graftd_test_module(net/tls)
graftd_test_module(net/http)
graftd_test_module(net/metrics)
graftd_test_module(net/peers LIBRARIES graftd_core_replica)
graftd_test_module(net/faults)
graftd_test_module(net/auth)
graftd_test_module(net/service)
graftd_test_module(net/rest)
graftd_test_module(net/sinks)
graftd_test_module(net/grpc net/http/fixture.cpp)
graftd_test_module(net/etcd)
graftd_test_module(viz/keys/values)
graftd_test_module(viz/keys/revert)
graftd_test_module(viz)
graftd_test_module(viz/raft/check)
graftd_test_module(viz/health/diagnosis)
graftd_test_module(viz/health/timeline viz/fixture.cpp LIBRARIES graftd_viz_server_eventlog)
graftd_test_module(viz/server/ingest viz/fixture.cpp LIBRARIES graftd_viz_server_eventlog graftd_core_event)
graftd_test_module(viz/server/eventlog viz/fixture.cpp LIBRARIES graftd_viz_server)
graftd_test_module(viz/server/sources viz/fixture.cpp net/http/fixture.cpp LIBRARIES graftd_viz_server_ingest)
graftd_test_module(viz/server viz/fixture.cpp net/http/fixture.cpp)
graftd_test_module(viz/raft/scenarios)
graftd_test_module(viz/raft/lessons)
graftd_test_module(cmd/cli)
graftd_test_module(cmd/etcd store/scratch.cpp)
graftd_test_module(cmd/restore)
graftd_test_module(cmd/cert)
graftd_test_module(cmd/cli/logging)
graftd_test_module(cmd/help)
graftd_test_module(cmd/node net/http/fixture.cpp)
graftd_test_module(cmd/client/bench net/http/fixture.cpp LIBRARIES graftd_cmd_client)
graftd_test_module(cmd/client)
graftd_test_module(cmd/chaos)
graftd_test_module(cmd/vizor store/scratch.cpp LIBRARIES graftd_store)

add_subdirectory(simulation/simulator)
add_subdirectory(stress/modelcheck)
add_subdirectory(simulation/scenarios)

# Fail if a test file belongs to no program, because its tests would silently never run.
foreach(top core store net viz cmd)
  file(GLOB_RECURSE tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${top}/*_test.cpp)
  foreach(test IN LISTS tests)
    get_filename_component(module ${test} DIRECTORY)
    string(REPLACE "/" "_" name ${module})
    if(NOT TARGET ${name}_test)
      message(FATAL_ERROR "test/${test} is not built: add graftd_test_module(${module}) to test/CMakeLists.txt")
    endif()
  endforeach()
endforeach()

add_subdirectory(stress/bench)
if(GRAFTD_SANITIZE STREQUAL "fuzz")
  add_subdirectory(stress/fuzz)
endif()

# Makes the programs that end through _exit() or _Exit() write their coverage counters first.
option(GRAFTD_COVERAGE "The compiler flags include --coverage" OFF)
if(GRAFTD_COVERAGE)
  add_library(graftd_coverage_exit OBJECT harness/coverage_exit.cpp)
  target_link_libraries(graftd_coverage_exit PRIVATE graftd_settings)
  target_link_options(graftd_coverage_exit INTERFACE -Wl,--wrap=_exit,--wrap=_Exit)
  foreach(target graftd graftd_sim graftd_timeline_sim)
    target_link_libraries(${target} PRIVATE graftd_coverage_exit)
  endforeach()
endif()

# Mutation tests: every mutant in test/simulation/mutants must be caught by a scenario or by the simulator.
if(GRAFTD_MUTANTS)
  set(libraries $<TARGET_FILE:graftd_sim_storage> $<TARGET_FILE:graftd_sim_checked> $<TARGET_FILE:graftd_sim_search>
                $<TARGET_FILE:graftd_messages>)
  foreach(unit state_machine raft replica formation files storage backups formats checks lessons)
    list(APPEND libraries $<TARGET_FILE:graftd_unit_${unit}>)
  endforeach()
  add_test(
    NAME mutants
    COMMAND
      ${CMAKE_CURRENT_SOURCE_DIR}/simulation/mutants/run.sh ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR}/mutants
      ${CMAKE_CXX_COMPILER} "$<JOIN:$<TARGET_OBJECTS:graftd_scenarios>,:>"
      "$<JOIN:$<TARGET_OBJECTS:graftd_sim>,:>" "${linker}:-Wl,--start-group:$<JOIN:${libraries},:>:-Wl,--end-group:-lfmt:-lboost_json:-lsqlite3:-lcrypto:-lcrypt:-lprotobuf:-lz")
  set(tests "$<JOIN:$<TARGET_OBJECTS:scenarios_test>,:>:$<TARGET_OBJECTS:graftd_test_main>")
  # The simulator is not run on mutants that a scenario has already caught.
  set_tests_properties(mutants PROPERTIES LABELS mutants PROCESSORS 2 TIMEOUT 3600
                                          ENVIRONMENT "MUTANT_SEEDS_BESIDE=0;MUTANT_TEST_OBJECTS=${tests}")
endif()
# Checks within a second that every mutant still applies to the code.
add_test(NAME mutants_fit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation/mutants/run.sh ${PROJECT_SOURCE_DIR}
                                  ${CMAKE_CURRENT_BINARY_DIR}/mutants_fit)
set_tests_properties(mutants_fit PROPERTIES LABELS lint)
