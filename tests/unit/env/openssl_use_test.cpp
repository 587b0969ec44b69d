#include "lib/env/openssl_use.h"

#include <gtest/gtest.h>
#include <openssl/crypto.h>
#include <sys/wait.h>
#include <unistd.h>

namespace quorumlock::env {
namespace {

/// The result of `look` in a child process in which OpenSSL has freed its data.
int in_child_after_cleanup(int (*look)()) {
    const pid_t child = fork();
    if (child == 0) {
        alarm(20);
        OPENSSL_cleanup();
        _exit(look());
    }
    int status = 0;
    EXPECT_EQ(waitpid(child, &status, 0), child);
    return status;
}

TEST(OpensslUse, is_refused_once_openssl_has_ended) {
    if (OPENSSL_VERSION_MAJOR >= 4) GTEST_SKIP() << "OpenSSL 4 frees its data only at exit";
    EXPECT_TRUE(OpensslUse());
    EXPECT_EQ(in_child_after_cleanup([] { return OpensslUse() ? 1 : 0; }), 0);
}

TEST(OpensslUse, a_forked_child_does_not_wait_for_threads_that_it_lacks) {
    const OpensslUse as_if_by_another_thread;
    EXPECT_EQ(in_child_after_cleanup([] { return 0; }), 0);
}

}  // namespace
}  // namespace quorumlock::env
