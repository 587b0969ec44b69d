// Takes the place of the command in the wheels for Windows and macOS.
#include <stdio.h>

int main(void) {
    fputs(
        "quorumlock: the command runs only on Linux. Run it in a container or in WSL. "
        "The Python package works here: import quorumlock\n",
        stderr);
    return 64;  // Wrong usage. No lock was taken.
}
