# Fifty programs are linked here; gold is the quicker linker.
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=gold GRAFTD_HAS_GOLD)
set(linker -fuse-ld=bfd)
if(GRAFTD_HAS_GOLD AND NOT GRAFTD_SANITIZE)
  set(linker -fuse-ld=gold)
  add_link_options(${linker})
endif()

add_library(graftd_test_main OBJECT main.cpp)
target_link_libraries(graftd_test_main PRIVATE graftd_settings PUBLIC doctest::doctest)
# No try block around each CHECK: an exception fails the whole test case, and it builds a quarter faster.
target_compile_definitions(graftd_test_main PUBLIC DOCTEST_CONFIG_SUPER_FAST_ASSERTS)

# graftd_add_test(NAME SOURCE... LIBRARIES LIBRARY...)
function(graftd_add_test name)
  cmake_parse_arguments(arg "" "" "LIBRARIES" ${ARGN})
  # A variable of one test may be named like a constant of another.
  graftd_join(arg_UNPARSED_ARGUMENTS ${name} -Wno-shadow -Wshadow=local)
  add_executable(${name} ${arg_UNPARSED_ARGUMENTS})
  target_link_libraries(${name} PRIVATE graftd_settings graftd_test_main ${arg_LIBRARIES})
  # What is tested is optimised in full; the tests themselves need not be, and build a third faster.
  if(GRAFTD_SANITIZE)
    target_compile_options(${name} PRIVATE -O0)
  else()
    target_compile_options(${name} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>)
  endif()
  # GCC 12 takes copies of short strings for too long, and parts of std::regex for uninitialised.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${name} PRIVATE -Wno-array-bounds -Wno-stringop-overflow -Wno-maybe-uninitialized)
  endif()
  target_compile_definitions(
    ${name} PRIVATE GRAFTD_SOURCE_DIR="${PROJECT_SOURCE_DIR}"
                    GRAFTD_SHARED_DIR="${PROJECT_SOURCE_DIR}/../shared")
  add_test(NAME ${name} COMMAND ${name} WORKING_DIRECTORY ${PROJECT_BINARY_DIR})
endfunction()

# The tests of a room are all that lie in the folder of the same name, and one program: cmd/chaos is
# tested by build/release/test/cmd_chaos_test. What is named besides are sources that it borrows from
# the tests of other rooms.
function(graftd_test_room room)
  cmake_parse_arguments(arg "" "" "LIBRARIES" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${room}/*.cpp)
  string(REPLACE "/" "_" name ${room})
  graftd_add_test(${name}_test ${sources} ${arg_UNPARSED_ARGUMENTS} LIBRARIES graftd_${name}
                  ${arg_LIBRARIES})
endfunction()

graftd_test_room(core)
graftd_test_room(core/event)
graftd_test_room(core/kv)
graftd_test_room(core/raft)
graftd_test_room(core/replica)
graftd_test_room(store LIBRARIES graftd_sim_lib)
graftd_test_room(store/log store/scratch.cpp LIBRARIES graftd_core_replica)
graftd_test_room(store/state store/scratch.cpp)
graftd_test_room(store/etcd)
graftd_test_room(net)
graftd_test_room(net/tls)
graftd_test_room(net/http)
graftd_test_room(net/metrics)
graftd_test_room(net/places)
graftd_test_room(net/peers)
graftd_test_room(net/access LIBRARIES graftd_core_replica)
graftd_test_room(net/api)
graftd_test_room(net/events)
graftd_test_room(net/grpc net/http/fixture.cpp)
graftd_test_room(net/etcd LIBRARIES graftd_core_replica)
graftd_test_room(viz)
graftd_test_room(viz/check)
graftd_test_room(viz/story)
graftd_test_room(viz/compare viz/check/fixture.cpp)
graftd_test_room(viz/ingest viz/fixture.cpp LIBRARIES graftd_viz_record graftd_core_event)
graftd_test_room(viz/lines)
graftd_test_room(viz/foreign viz/fixture.cpp LIBRARIES graftd_viz_record)
graftd_test_room(viz/record viz/fixture.cpp LIBRARIES graftd_viz_server)
graftd_test_room(viz/sources viz/fixture.cpp net/http/fixture.cpp LIBRARIES graftd_viz_ingest)
graftd_test_room(viz/server viz/fixture.cpp net/http/fixture.cpp)
graftd_test_room(cmd)
graftd_test_room(cmd/cli)
graftd_test_room(cmd/migrate)
graftd_test_room(cmd/backup)
graftd_test_room(cmd/cert)
graftd_test_room(cmd/news)
graftd_test_room(cmd/shell)
graftd_test_room(cmd/node net/http/fixture.cpp)
graftd_test_room(cmd/bench net/http/fixture.cpp LIBRARIES graftd_cmd_client)
graftd_test_room(cmd/client)
graftd_test_room(cmd/chaos)
graftd_test_room(cmd/vizor store/scratch.cpp LIBRARIES graftd_store)

add_subdirectory(sim)
add_subdirectory(scenarios)

# Tests that no program has would be silent.
foreach(top core store net viz cmd)
  file(GLOB_RECURSE tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${top}/*_test.cpp)
  foreach(test IN LISTS tests)
    get_filename_component(room ${test} DIRECTORY)
    string(REPLACE "/" "_" name ${room})
    if(NOT TARGET ${name}_test)
      message(FATAL_ERROR "nobody builds test/${test}: write graftd_test_room(${room}) into test/CMakeLists.txt")
    endif()
  endforeach()
endforeach()

add_subdirectory(bench)
if(GRAFTD_SANITIZE STREQUAL "fuzz")
  add_subdirectory(fuzz)
endif()

# Planted bugs, each of which some test has to catch: the proof that the tests bite.
if(NOT GRAFTD_SANITIZE)
  set(libraries $<TARGET_FILE:graftd_sim_storage> $<TARGET_FILE:graftd_sim_lib>
                $<TARGET_FILE:graftd_net_places>)
  foreach(top viz core store)
    get_property(rooms GLOBAL PROPERTY graftd_rooms_${top})
    foreach(room IN LISTS rooms)
      list(APPEND libraries $<TARGET_FILE:${room}>)
    endforeach()
  endforeach()
  add_test(
    NAME mutants
    COMMAND
      ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run.sh ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR}/planted
      ${CMAKE_CXX_COMPILER} "$<JOIN:$<TARGET_OBJECTS:graftd_scenarios>,:>"
      "$<JOIN:$<TARGET_OBJECTS:graftd_sim>,:>" "${linker}:-Wl,--start-group:$<JOIN:${libraries},:>:-Wl,--end-group:-lboost_json:-lsqlite3:-lz")
  # Whether the simulator catches what a story has caught is measured by hand.
  set_tests_properties(mutants PROPERTIES LABELS mutants TIMEOUT 1800 ENVIRONMENT
                                          MUTANT_SEEDS_BESIDE=0)
endif()
# Who changes the code that a bug is planted in is told within a second.
add_test(NAME mutants_fit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run.sh ${PROJECT_SOURCE_DIR}
                                  ${CMAKE_CURRENT_BINARY_DIR}/planted_fit)

find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND)
  add_test(NAME e2e COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/e2e/run.py --graftd
                            $<TARGET_FILE:graftd>)
  # It measures time, so it runs alone.
  set_tests_properties(e2e PROPERTIES LABELS e2e RUN_SERIAL ON TIMEOUT 900)
endif()

# The documents against the program. Their commands run in namespaces, which not every machine allows.
if(Python3_FOUND AND NOT GRAFTD_SANITIZE)
  set(docs Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/docs/run.py --graftd
           $<TARGET_FILE:graftd>)
  add_test(NAME docs COMMAND ${docs} links flags)
  add_test(NAME docs_commands COMMAND ${docs} commands)
  add_test(NAME docs_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/docs/run_test.py)
  set_tests_properties(docs_commands PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 240)
endif()

# The house rules that no compiler checks; the tests' names and docs/internals/reliability.md agree.
foreach(check tidy tidy_test check-reliability check-reliability_test)
  add_test(NAME ${check} COMMAND ${PROJECT_SOURCE_DIR}/scripts/${check}.sh)
endforeach()
