# The simulator: the real replica and the real loop, on a simulated network, disk and clock.
file(GLOB sources CONFIGURE_DEPENDS *.cpp check/*.cpp lines/*.cpp)
list(FILTER sources EXCLUDE REGEX "_test\\.cpp$|/main\\.cpp$|/chaos_sim\\.cpp$|/run_file\\.cpp$")
graftd_unity(sources graftd_sim_lib)
add_library(graftd_sim_lib STATIC ${sources} ${PROJECT_SOURCE_DIR}/cmd/node/replica_loop.cpp)
target_link_libraries(graftd_sim_lib PRIVATE graftd_settings PUBLIC graftd_core graftd_net_places graftd_viz_check)

# `graftd chaos sim` and `graftd vizor lessons`, which the executable links.
file(GLOB sources CONFIGURE_DEPENDS lessons/*.cpp)
list(FILTER sources EXCLUDE REGEX "_test\\.cpp$")
list(APPEND sources lines/chaos_sim.cpp lines/run_file.cpp)
graftd_unity(sources graftd_sim_command)
add_library(graftd_sim_command STATIC ${sources})
target_link_libraries(
  graftd_sim_command
  PRIVATE graftd_settings CLI11::CLI11
  PUBLIC graftd_sim_lib graftd_cmd_cli graftd_cmd_log graftd_viz_server)

# The stores of the program on a disk held in memory. It goes before graftd_store, of which it
# replaces what ends the process.
file(GLOB sources CONFIGURE_DEPENDS store/*.cpp)
list(FILTER sources EXCLUDE REGEX "_test\\.cpp$")
graftd_unity(sources graftd_sim_storage)
add_library(graftd_sim_storage STATIC ${sources})
target_link_libraries(
  graftd_sim_storage
  PRIVATE graftd_settings SQLite::SQLite3
  PUBLIC graftd_sim_lib graftd_store)

# Vizor's story of such runs, held against what was done.
file(GLOB sources CONFIGURE_DEPENDS story/*.cpp)
list(FILTER sources EXCLUDE REGEX "_test\\.cpp$|/main\\.cpp$")
graftd_unity(sources graftd_sim_story)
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

foreach(target graftd_sim_lib graftd_sim_command graftd_sim_storage graftd_sim_story graftd_story_sim
               graftd_sim)
  graftd_precompile(${target} json)
endforeach()
foreach(target graftd_sim_command graftd_story_sim graftd_sim)
  target_compile_options(${target} PRIVATE ${graftd_cold_options})
endforeach()

file(GLOB sources CONFIGURE_DEPENDS story/*_test.cpp)
graftd_add_test(sim_story_test ${sources} LIBRARIES graftd_sim_story)
file(GLOB sources CONFIGURE_DEPENDS *_test.cpp */*_test.cpp)
list(FILTER sources EXCLUDE REGEX "/story/|/lessons/")
graftd_add_test(sim_test ${sources} LIBRARIES graftd_sim_storage)
file(GLOB sources CONFIGURE_DEPENDS lessons/*_test.cpp)
graftd_add_test(sim_lessons_test ${sources} LIBRARIES graftd_sim_storage graftd_sim_command)

# graftd_simulate(SUITE NAME COMMAND...)
function(graftd_simulate suite name)
  add_test(NAME ${name} COMMAND ${ARGN} --jobs 2)
  set_tests_properties(${name} PROPERTIES LABELS ${suite} PROCESSORS 2 TIMEOUT 14400)
endfunction()

# Each seed is one simulated minute of a cluster under faults. --storage real runs the SQLite store
# on a simulated disk, --stream feeds the events to vizor's checker, --twice checks determinism, and
# graftd_story_sim checks that vizor names the right leaders and causes.
graftd_simulate(sim sim graftd_sim --seeds 1..150 --seconds 60)
graftd_simulate(sim sim_storage graftd_sim --seeds 1..30 --seconds 60 --storage real)
graftd_simulate(sim sim_stream graftd_sim --seeds 1..20 --seconds 60 --stream)
graftd_simulate(sim sim_story graftd_story_sim --seeds 1..20)
graftd_simulate(sim sim_strangers graftd_sim --seeds 1..20 --seconds 60 --strangers)
graftd_simulate(sim sim_twice graftd_sim --seeds 1001..1020 --seconds 60 --twice)
graftd_simulate(sim sim_storage_twice graftd_sim --seeds 1001..1020 --seconds 20 --storage real --twice)

# A slow machine stops after --within seconds and prints the seeds that it left out.
set(seeds 9000)
set(seeds_storage 1000)
set(seeds_stream 400)
graftd_simulate(sim-full sim_full graftd_sim --seeds 1..${seeds} --seconds 60 --within 300)
graftd_simulate(sim-full sim_storage_full graftd_sim --seeds 1..${seeds_storage} --seconds 60
                --storage real --within 120)
graftd_simulate(sim-full sim_stream_full graftd_sim --seeds 1..${seeds_stream} --seconds 60 --stream
                --within 120)
graftd_simulate(sim-full sim_story_full graftd_story_sim --seeds 1..200)

graftd_simulate(sim-long sim_long graftd_sim --seeds 100001..120000 --seconds 60)
graftd_simulate(sim-long sim_storage_long graftd_sim --seeds 100001..110000 --seconds 60 --storage real)
graftd_simulate(sim-long sim_stream_long graftd_sim --seeds 1..10000 --seconds 60 --stream)
graftd_simulate(sim-long sim_story_long graftd_story_sim --seeds 1..1000)
