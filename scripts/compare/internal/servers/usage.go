package servers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Usage is what servers have used since their start.
type Usage struct {
	CPU     time.Duration // user and system time, without JIT
	JIT     time.Duration // CPU time of the JVM's compiler threads
	Written int64         // bytes sent to disks
	Memory  int64         // the highest peak of resident memory of any one server
}

// Since returns what was used after an earlier reading. Memory stays the peak.
func (u Usage) Since(before Usage) Usage {
	u.CPU -= before.CPU
	u.JIT -= before.JIT
	u.Written -= before.Written
	return u
}

// Usage adds up the servers' usage. A server that has exited counts as nothing: call Check.
func (g Group) Usage() (all Usage) {
	for _, p := range g {
		pid := p.cmd.Process.Pid
		dir := fmt.Sprintf("/proc/%d/", pid)
		jit := jitTime(dir)
		all.CPU += ProcessCPU(pid) - jit
		all.JIT += jit
		all.Written += field(dir+"io", "write_bytes:")
		all.Memory = max(all.Memory, field(dir+"status", "VmHWM:")<<10)
	}
	return all
}

// ResetPeakMemory makes Usage.Memory the peak from now on.
func (g Group) ResetPeakMemory() error {
	for _, p := range g {
		const resetPeak = "5" // see proc_pid_clear_refs(5)
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.cmd.Process.Pid), []byte(resetPeak), 0); err != nil {
			return err
		}
	}
	return nil
}

// ProcessCPU returns the CPU time of a process. Its clock counts nanoseconds, where
// /proc/PID/stat counts hundredths of a second.
func ProcessCPU(pid int) time.Duration {
	clock := int32(^pid<<3 | 2) // as clock_getcpuclockid(3) makes it
	var t unix.Timespec
	if unix.ClockGettime(clock, &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// jitTime returns the CPU time of a JVM's compiler threads, or 0 for another program.
func jitTime(dir string) (sum time.Duration) {
	for _, thread := range jitThreads(dir) {
		sum += time.Duration(field(thread+"/schedstat", ""))
	}
	return sum
}

// jitThreads returns the directories of a JVM's compiler threads.
func jitThreads(dir string) (found []string) {
	if name, _ := os.ReadFile(dir + "comm"); string(name) != "java\n" {
		return nil
	}
	threads, _ := filepath.Glob(dir + "task/*")
	for _, thread := range threads {
		if name, _ := os.ReadFile(thread + "/comm"); strings.Contains(string(name), "CompilerThre") {
			found = append(found, thread)
		}
	}
	return found
}

// NiceJIT sets the nice value of the JVMs' compiler threads. Lowering it needs CAP_SYS_NICE.
func (g Group) NiceJIT(nice int) error {
	for _, p := range g {
		for _, thread := range jitThreads(fmt.Sprintf("/proc/%d/", p.cmd.Process.Pid)) {
			id, err := strconv.Atoi(filepath.Base(thread))
			if err != nil {
				return err
			}
			if err := unix.Setpriority(unix.PRIO_PROCESS, id, nice); err != nil {
				return err
			}
		}
	}
	return nil
}

// field returns the number that follows a name in a file.
func field(file, name string) int64 {
	text, _ := os.ReadFile(file)
	_, rest, _ := strings.Cut(string(text), name)
	n, _ := strconv.ParseInt(strings.Fields(rest + " 0")[0], 10, 64)
	return n
}

// AwaitQuiet waits until the servers together use less than a fifth of a core, but for no
// longer than limit. That is more than throttled repair takes, and less than a compaction.
func (g Group) AwaitQuiet(ctx context.Context, limit time.Duration) error {
	return g.AwaitQuietFor(ctx, 200*time.Millisecond, limit)
}

// AwaitQuietFor is AwaitQuiet with another interval, for which the servers must be quiet.
func (g Group) AwaitQuietFor(ctx context.Context, interval, limit time.Duration) error {
	began := time.Now()
	before, readAt := g.Usage().CPU, began
	for time.Since(began) < limit {
		if err := Sleep(ctx, interval); err != nil {
			return err
		}
		now := g.Usage().CPU
		if now-before < time.Since(readAt)/5 { // on a busy machine, that is far more than the interval
			break
		}
		before, readAt = now, time.Now()
	}
	return g.Check()
}
