# The rules of `cmake --install`: the program, its man pages and its shell completions. The Debian
# package uses them too (container/debian/rules).
#
# The program prints the pages and the completions. It runs during the installation instead of the
# build, so that a cross-compiled program, which cannot run, can still be built.
include(GNUInstallDirs)

set(printed ${PROJECT_BINARY_DIR}/printed)
file(MAKE_DIRECTORY ${printed}) # If `sudo cmake --install` created it, the user could not delete the build.

# graftd_print(NAME ARGUMENT...)
# Makes the installation write the output of `graftd ARGUMENT...` to the file NAME in ${printed}.
function(graftd_print name)
  list(JOIN ARGN " " arguments)
  install(CODE "
    file(REMOVE [[${printed}/${name}]]) # An earlier installation may have left it owned by root.
    execute_process(COMMAND [[$<TARGET_FILE:graftd>]] ${arguments} OUTPUT_FILE [[${printed}/${name}]]
                    RESULT_VARIABLE result)
    if(NOT result EQUAL 0)
      message(FATAL_ERROR [[Nothing was installed, because \"graftd ${arguments}\" failed: ]] \"\${result}. \"
                          [[To build the program, run: cmake --build ${PROJECT_BINARY_DIR} --target graftd]])
    endif()")
endfunction()

# CMake runs the rules in this order, so every file is printed before the first one is installed.
set(man_pages "")
foreach(page graftd graftd-node graftd-client graftd-vizor graftd-chaos graftd-demo graftd-archive graftd-restore
             graftd-export graftd-etcdutl graftd-cert graftd-version) # install_test.py compares them with the program's.
  graftd_print(${page}.1 man ${page})
  list(APPEND man_pages ${printed}/${page}.1)
endforeach()
graftd_print(graftd completion bash)
graftd_print(_graftd completion zsh)
graftd_print(graftd.fish completion fish)

# The installed program finds its libraries as the built one does (see clang.cmake). CMake would
# otherwise add an empty entry, which means the current directory, to the built program's search path,
# and remove the whole path from the installed one.
set_target_properties(graftd PROPERTIES BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH "${CMAKE_BUILD_RPATH}"
                                        INSTALL_RPATH_USE_LINK_PATH ON)
install(TARGETS graftd)
install(FILES ${man_pages} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${printed}/graftd DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES ${printed}/_graftd DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
install(FILES ${printed}/graftd.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
