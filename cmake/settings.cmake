# One INTERFACE target for language and warnings, linked PRIVATE by our own code only.
add_library(graftd_settings INTERFACE)
target_include_directories(graftd_settings INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_definitions(graftd_settings INTERFACE GRAFTD_VERSION="${PROJECT_VERSION}")
# A file is "core/raft/log.cpp" in events and errors, wherever it was built; ccache makes its path
# relative to the build first.
file(RELATIVE_PATH up ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
target_compile_options(
  graftd_settings
  INTERFACE -ffile-prefix-map=${PROJECT_SOURCE_DIR}/=
            -ffile-prefix-map=${up}=
            -Wall
            -Wextra
            -Wpedantic
            -Wshadow
            -Wconversion
            -Wsign-conversion
            -Wold-style-cast
            -Wnon-virtual-dtor
            -Woverloaded-virtual
            -Wcast-align
            -Wimplicit-fallthrough
            -Wdouble-promotion
            -Wextra-semi
            -Wno-missing-field-initializers # g++ 12 means designated initialisers with it
            $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict> # false alarms on text + text (GCC 105329)
            $<$<CXX_COMPILER_ID:Clang>:-Wno-shadow> # false positives in unity builds
            -Werror)

# By default GCC collects its garbage whenever its heap has doubled beyond 128 MiB, which costs a
# large translation unit a quarter of its time. The unit is KiB.
target_compile_options(graftd_settings INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=786432>)

if(GRAFTD_SANITIZE STREQUAL "address")
  set(sanitizers -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer)
elseif(GRAFTD_SANITIZE STREQUAL "fuzz")
  set(sanitizers -fsanitize=address,undefined,fuzzer-no-link -fno-sanitize-recover=all)
elseif(GRAFTD_SANITIZE STREQUAL "thread")
  set(sanitizers -fsanitize=thread -fno-omit-frame-pointer)
  # Thread sanitizer does not understand fences; Asio has a switch for exactly this.
  target_compile_definitions(graftd_settings INTERFACE BOOST_ASIO_DISABLE_FENCED_BLOCK)
endif()
if(sanitizers)
  target_compile_definitions(graftd_settings INTERFACE GRAFTD_SANITIZED) # each compiler says it otherwise
  target_compile_options(graftd_settings INTERFACE ${sanitizers})
  # GCC 12 takes copies of short strings for too long, and parts of std::regex for uninitialised, once
  # they are watched.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(graftd_settings INTERFACE -Wno-array-bounds -Wno-stringop-overflow
                                                     -Wno-stringop-overread -Wno-maybe-uninitialized)
  endif()
  target_link_options(graftd_settings INTERFACE ${sanitizers})
else()
  # What distributions build their own programs with. _FORTIFY_SOURCE takes an optimiser; some
  # compilers define it themselves.
  set(optimised $<CONFIG:RelWithDebInfo>)
  target_compile_options(
    graftd_settings
    INTERFACE -fstack-protector-strong
              -fstack-clash-protection
              -fPIE
              $<$<STREQUAL:${CMAKE_SYSTEM_PROCESSOR},x86_64>:-fcf-protection>
              $<${optimised}:-U_FORTIFY_SOURCE>
              $<${optimised}:-D_FORTIFY_SOURCE=2>)
  target_compile_definitions(graftd_settings INTERFACE _GLIBCXX_ASSERTIONS)
  target_link_options(graftd_settings INTERFACE -pie -Wl,-z,relro,-z,now)
  # Sections: so that the linker can leave out what nobody calls.
  target_compile_options(graftd_settings INTERFACE -ffunction-sections -fdata-sections)
endif()

# Beast costs 15 to 60 s a translation unit: Asio and Beast are compiled once, in net/, and
# everybody else sees only their declarations.
add_library(graftd_asio INTERFACE)
target_compile_definitions(graftd_asio INTERFACE BOOST_ASIO_SEPARATE_COMPILATION
                                                 BOOST_BEAST_SEPARATE_COMPILATION
                                                 BOOST_ASIO_NO_DEPRECATED)
target_link_libraries(graftd_asio INTERFACE Threads::Threads Boost::headers)
