# Every flag of ours hangs on one interface target, so that a consumer's own flags stay untouched.
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

add_library(nokv_build_flags INTERFACE)
target_compile_options(nokv_build_flags INTERFACE
  -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Wold-style-cast -Wimplicit-fallthrough
  $<$<BOOL:${NOKV_WERROR}>:-Werror>)
# Failed checks name their file from the project's root, and not where it was built.
target_compile_options(nokv_build_flags INTERFACE -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
# A project that contains this one may set it for everything; our sources use the short macros.
target_compile_options(nokv_build_flags INTERFACE -UNOKV_NO_SHORT_MACROS)
# Otherwise GCC inlines no global function of position-independent code, because a shared library
# could replace it.
target_compile_options(nokv_build_flags INTERFACE -fno-semantic-interposition)
# CRC32C and the bit counts want SSE4.2 and POPCNT, which every x86-64 machine since 2009 has.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  target_compile_options(nokv_build_flags INTERFACE -msse4.2 -mpopcnt)
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64" AND NOT CMAKE_CXX_FLAGS MATCHES "-march|-mcpu")
  # Servers and the Raspberry Pi from model 3 on have the CRC instructions.
  target_compile_options(nokv_build_flags INTERFACE -march=armv8-a+crc)
endif()
