# The simulator: the real replica and the real loop, on a simulated network, disk and clock.
file(GLOB sources CONFIGURE_DEPENDS *.cpp check/*.cpp lines/*.cpp)
list(FILTER sources EXCLUDE REGEX "_test\\.cpp$|/main\\.cpp$|/chaos_sim\\.cpp$|/run_file\\.cpp$")
graftd_join(sources graftd_sim_lib)
add_library(graftd_sim_lib STATIC ${sources} ${PROJECT_SOURCE_DIR}/cmd/node/replica_loop.cpp)
target_link_libraries(graftd_sim_lib PRIVATE graftd_settings PUBLIC graftd_core graftd_net_places graftd_viz_check)

# `graftd chaos sim` and `graftd vizor lessons`, which the executable links.
file(GLOB sources CONFIGURE_DEPENDS lessons/*.cpp)
list(FILTER sources EXCLUDE REGEX "_test\\.cpp$")
list(APPEND sources lines/chaos_sim.cpp lines/run_file.cpp)
graftd_join(sources graftd_sim_command)
add_library(graftd_sim_command STATIC ${sources})
target_link_libraries(
  graftd_sim_command
  PRIVATE graftd_settings CLI11::CLI11
  PUBLIC graftd_sim_lib graftd_cmd_cli graftd_viz_server)

# The stores of the program on a disk held in memory. It goes before graftd_store, of which it
# replaces what ends the process.
file(GLOB sources CONFIGURE_DEPENDS store/*.cpp)
list(FILTER sources EXCLUDE REGEX "_test\\.cpp$")
add_library(graftd_sim_storage STATIC ${sources})
target_link_libraries(
  graftd_sim_storage
  PRIVATE graftd_settings SQLite::SQLite3
  PUBLIC graftd_sim_lib graftd_store)

# Vizor's story of such runs, held against what was done.
file(GLOB sources CONFIGURE_DEPENDS story/*.cpp)
list(FILTER sources EXCLUDE REGEX "_test\\.cpp$|/main\\.cpp$")
graftd_join(sources graftd_sim_story)
add_library(graftd_sim_story STATIC ${sources})
target_link_libraries(
  graftd_sim_story
  PRIVATE graftd_settings
  PUBLIC graftd_sim_lib graftd_viz_story)
add_executable(graftd_story_sim story/main.cpp)
target_link_libraries(graftd_story_sim PRIVATE graftd_settings graftd_sim_story CLI11::CLI11)
set_target_properties(graftd_story_sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})

add_executable(graftd_sim main.cpp)
target_link_libraries(graftd_sim PRIVATE graftd_settings graftd_sim_storage CLI11::CLI11)
set_target_properties(graftd_sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
# Where it is installed: runs are a quarter shorter with it, and the same otherwise.
find_library(GRAFTD_TCMALLOC NAMES tcmalloc_minimal libtcmalloc_minimal.so.4)
if(GRAFTD_TCMALLOC AND NOT GRAFTD_SANITIZE)
  target_link_libraries(graftd_sim PRIVATE ${GRAFTD_TCMALLOC})
endif()

file(GLOB sources CONFIGURE_DEPENDS story/*_test.cpp)
graftd_add_test(sim_story_test ${sources} LIBRARIES graftd_sim_story)
file(GLOB sources CONFIGURE_DEPENDS *_test.cpp */*_test.cpp)
list(FILTER sources EXCLUDE REGEX "/story/|/lessons/")
graftd_add_test(sim_test ${sources} LIBRARIES graftd_sim_storage)
file(GLOB sources CONFIGURE_DEPENDS lessons/*_test.cpp)
graftd_add_test(sim_lessons_test ${sources} LIBRARIES graftd_sim_storage graftd_sim_command)

# Ten thousand runs together, five and two minutes on two quick cores; fewer where the build is slow.
# Machines differ fivefold in this, so a slow one stops early and says which seeds it left out.
if(GRAFTD_SANITIZE)
  set(seeds 60)
  set(seeds_storage 60)
  set(seeds_stream 10)
  set(seeds_story 10)
elseif(CMAKE_BUILD_TYPE STREQUAL "Debug")
  set(seeds 200)
  set(seeds_storage 200)
  set(seeds_stream 20)
  set(seeds_story 20)
else()
  set(seeds 9000)
  set(seeds_storage 1000)
  set(seeds_stream 400)
  set(seeds_story 200)
endif()
add_test(NAME sim COMMAND graftd_sim --seeds 1..${seeds} --seconds 60 --jobs 2 --within 300)
set_tests_properties(sim PROPERTIES PROCESSORS 2 TIMEOUT 1800)
add_test(NAME sim_strangers COMMAND graftd_sim --strangers --seeds 1..20 --seconds 60 --jobs 2)
add_test(NAME sim_twice COMMAND graftd_sim --seeds 1001..1020 --seconds 60 --jobs 2 --twice)
# With vizor's checker, which reads what the servers and clients tell and must find no fault.
add_test(NAME sim_stream COMMAND graftd_sim --seeds 1..${seeds_stream} --seconds 60 --jobs 2 --stream
                                 --within 120)
set_tests_properties(sim_stream PROPERTIES PROCESSORS 2 TIMEOUT 900)
# With vizor's story, which must name who led, and why another one took over.
add_test(NAME sim_story COMMAND graftd_story_sim --seeds 1..${seeds_story} --jobs 2)
set_tests_properties(sim_story PROPERTIES PROCESSORS 2 TIMEOUT 900)
add_test(NAME sim_storage COMMAND graftd_sim --storage real --seeds 1..${seeds_storage} --seconds 60
                                  --jobs 2 --within 120)
set_tests_properties(sim_storage PROPERTIES PROCESSORS 2 TIMEOUT 1800)
add_test(NAME sim_storage_twice COMMAND graftd_sim --storage real --seeds 1001..1020 --seconds 20
                                        --jobs 2 --twice)
# Only with `ctest -C long -L long`.
add_test(
  NAME sim_long
  CONFIGURATIONS long
  COMMAND graftd_sim --seeds 100001..120000 --seconds 60 --jobs 2)
add_test(
  NAME sim_storage_long
  CONFIGURATIONS long
  COMMAND graftd_sim --storage real --seeds 100001..110000 --seconds 60 --jobs 2)
add_test(
  NAME sim_stream_long
  CONFIGURATIONS long
  COMMAND graftd_sim --seeds 1..10000 --seconds 60 --jobs 2 --stream)
add_test(
  NAME sim_story_long
  CONFIGURATIONS long
  COMMAND graftd_story_sim --seeds 1..1000 --jobs 2)
set_tests_properties(sim_long sim_storage_long sim_stream_long sim_story_long
                     PROPERTIES LABELS long PROCESSORS 2 TIMEOUT 14400)
