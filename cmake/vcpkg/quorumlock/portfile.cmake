# An overlay port that builds this clone: vcpkg install quorumlock --overlay-ports=cmake/vcpkg
# Untested: it has not been run with vcpkg.
get_filename_component(SOURCE_PATH "${CMAKE_CURRENT_LIST_DIR}/../../.." ABSOLUTE)

vcpkg_cmake_configure(SOURCE_PATH "${SOURCE_PATH}" OPTIONS
    -DCMAKE_FIND_PACKAGE_PREFER_CONFIG=ON
    -DQUORUMLOCK_TESTS=OFF -DQUORUMLOCK_TOOLS=OFF -DQUORUMLOCK_BENCHMARKS=OFF -DQUORUMLOCK_EXAMPLES=OFF)
vcpkg_cmake_install()
vcpkg_cmake_config_fixup(CONFIG_PATH lib/cmake/quorumlock)
vcpkg_fixup_pkgconfig()

file(REMOVE_RECURSE "${CURRENT_PACKAGES_DIR}/debug/include" "${CURRENT_PACKAGES_DIR}/debug/share"
                    "${CURRENT_PACKAGES_DIR}/share/doc")
vcpkg_install_copyright(FILE_LIST "${SOURCE_PATH}/LICENSE")
