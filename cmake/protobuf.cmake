# Generates the protobuf messages of the etcd API and of etcd's files with protoc. The generated code
# is compiled without graftd's warning options.
find_package(Protobuf CONFIG QUIET) # Only protobuf's own package links Abseil, but Debian lacks it.
if(NOT Protobuf_FOUND)
  find_package(Protobuf REQUIRED)
endif()

set(messages ${PROJECT_BINARY_DIR}/messages)
file(MAKE_DIRECTORY ${messages})
set(sources "")
foreach(path net/etcd/etcd net/etcd/health store/etcd/etcd_records store/etcd/etcd_log)
  cmake_path(GET path FILENAME name)
  cmake_path(GET path PARENT_PATH directory)
  add_custom_command(
    OUTPUT ${messages}/${name}.pb.cc ${messages}/${name}.pb.h
    COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR}/${directory} --cpp_out=${messages}
            ${PROJECT_SOURCE_DIR}/${path}.proto
    DEPENDS ${PROJECT_SOURCE_DIR}/${path}.proto
    VERBATIM)
  list(APPEND sources ${messages}/${name}.pb.cc ${messages}/${name}.pb.h)
endforeach()
add_library(graftd_messages STATIC ${sources})
target_include_directories(graftd_messages SYSTEM PUBLIC ${messages})
target_compile_options(graftd_messages PRIVATE -fPIE -ffunction-sections -fdata-sections)
target_link_libraries(graftd_messages PUBLIC protobuf::libprotobuf)

# Runs protoc without compiling its output, for tools that only need the headers.
add_custom_target(graftd_message_sources DEPENDS ${sources})
