package main

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// prepareProcess disables core dumps, which would contain the PIN and the software keys. It refuses to run as another
// user than the owner of the key folder, who could not read the new files there.
func prepareProcess(keys string) error {
	var folder unix.Stat_t
	if err := unix.Stat(keys, &folder); err == nil && int(folder.Uid) != os.Geteuid() {
		return fmt.Errorf("run this command as the owner of %[1]s / 请以 %[1]s 的属主身份执行: sudo -u '#%[2]d' gateway-sdf",
			keys, folder.Uid)
	}
	return errors.Join(unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}), unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0))
}
