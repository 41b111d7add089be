# For CMake projects that take rpcnet by FetchContent or add_subdirectory. Meson builds the libraries while
# CMake configures, and the targets are those of sdk/cmake/rpcnetConfig.cmake.in. rpcnet itself is built with Meson.
cmake_minimum_required(VERSION 3.18)
project(rpcnet LANGUAGES C)

set(RPCNET_PARTS untyped CACHE STRING "The libraries of rpcnet to build: app, client, untyped (both) or libraries (with typed services)")
if(CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "Cross-compile and install rpcnet with Meson, and then use find_package(rpcnet).")
endif()
find_program(RPCNET_MESON meson REQUIRED)

function(_rpcnet_meson)
  execute_process(COMMAND "${CMAKE_COMMAND}" -E env "CC=${CMAKE_C_COMPILER_LAUNCHER} ${CMAKE_C_COMPILER}" "${RPCNET_MESON}" ${ARGN}
    RESULT_VARIABLE failed OUTPUT_VARIABLE log ERROR_VARIABLE log)
  if(failed)
    message(FATAL_ERROR "Meson could not build the libraries of rpcnet:\n${log}")
  endif()
endfunction()

message(STATUS "Building the libraries of rpcnet (${RPCNET_PARTS}) with Meson")
set(build "${CMAKE_CURRENT_BINARY_DIR}/meson")
set(prefix "${CMAKE_CURRENT_BINARY_DIR}/${RPCNET_PARTS}")
_rpcnet_meson(setup --reconfigure "${build}" "${CMAKE_CURRENT_SOURCE_DIR}" "--prefix=${prefix}" "-Dparts=${RPCNET_PARTS}" -Doptimization=3 -Dwerror=false)
_rpcnet_meson(install -C "${build}" --only-changed --destdir /)

file(GLOB_RECURSE sources cluster/* include/* lib/* sdk/app/* sdk/client/* sdk/cmake/* sdk/testing/* subprojects/packagefiles/*
  tools/rpcnet-gen/src/*)
list(APPEND sources meson.options examples/meson.build tools/ngtcp2 tools/s2n-bignum tools/rpcnet-gen/Cargo.toml tools/rpcnet-gen/build
  tools/rpcnet-gen/meson.build)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS meson.build ${sources})

set(_rpcnet_scope GLOBAL)
include("${prefix}/lib/cmake/rpcnet/rpcnetConfig.cmake")
