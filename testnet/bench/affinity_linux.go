package bench

// This file gives the load generator a core of its own, so that a flood takes no CPU time from the nodes.

import (
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// separateCores moves this process to one core, and another process to the other cores. The returned function gives
// this process all its cores again.
func separateCores(pid int) (func(), error) {
	var all, own unix.CPUSet
	if err := unix.SchedGetaffinity(0, &all); err != nil || all.Count() < 2 {
		return func() {}, errors.Join(errors.New("fewer than two cores are available"), err)
	}
	first := 0
	for !all.IsSet(first) {
		first++
	}
	others := all
	others.Clear(first)
	own.Set(first)
	reunite := func() { _ = setAffinity(os.Getpid(), &all) } // It fails only if the next call has failed too.
	return reunite, errors.Join(setAffinity(os.Getpid(), &own), setAffinity(pid, &others))
}

// setAffinity sets the cores of every thread of a process. A new thread inherits the cores of its creator, so it goes
// on until it finds no new thread.
func setAffinity(pid int, cores *unix.CPUSet) error {
	done := map[int]bool{}
	for known := -1; known < len(done); {
		known = len(done)
		threads, err := os.ReadDir("/proc/" + strconv.Itoa(pid) + "/task")
		if err != nil {
			return err
		}
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name()) // The folder has only numbers.
			done[id] = true
			if err = unix.SchedSetaffinity(id, cores); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
		}
	}
	return nil
}
