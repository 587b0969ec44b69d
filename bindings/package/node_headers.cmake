# Sets QUORUMLOCK_NODE_HEADERS to the directory of node_api.h. With OFF, the addon is not built.
# Node-API is stable, so the headers of any Node.js from version 26 on will do.
find_program(QUORUMLOCK_NODE node)
if(QUORUMLOCK_NODE)
    file(REAL_PATH ${QUORUMLOCK_NODE} node)
    cmake_path(GET node PARENT_PATH node_directory)
endif()
find_path(QUORUMLOCK_NODE_HEADERS node_api.h HINTS ENV NODE_HEADERS ${node_directory}/../include
          PATH_SUFFIXES node NO_CMAKE_FIND_ROOT_PATH)
if(EXISTS "${QUORUMLOCK_NODE_HEADERS}/node_version.h")
    file(STRINGS ${QUORUMLOCK_NODE_HEADERS}/node_version.h node_major REGEX "^#define NODE_MAJOR_VERSION")
    string(REGEX MATCH "[0-9]+" node_major "${node_major}")
    if(node_major LESS 26)
        message(STATUS "The Node.js addon is not built. It needs the headers of Node.js 26 or newer, not ${node_major}.")
        unset(QUORUMLOCK_NODE_HEADERS CACHE)  # The next run looks again.
        unset(QUORUMLOCK_NODE CACHE)
    endif()
endif()
