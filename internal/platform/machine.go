package platform

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// CheckedFS records transient read errors, such as a lack of file descriptors, which would otherwise look like the absence of a limit.
type CheckedFS struct {
	fs.FS
	Failed bool
}

func (c *CheckedFS) ReadFile(name string) ([]byte, error) {
	data, err := fs.ReadFile(c.FS, name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		c.Failed = true
	}
	return data, err
}

// Root returns the file system from which Memory and Cores read the limits.
func Root() fs.FS { return os.DirFS("/") }

// Memory returns the machine's memory, or the control group's limit if that is lower; 0 if neither is known.
func Memory(root fs.FS) int64 {
	kB, _ := strconv.ParseInt(procField(root, "proc/meminfo", "MemTotal:"), 10, 64)
	return lowerLimit(lowerLimit(kB<<10, systemMemory()), groupLimit(root))
}

// lowerLimit returns the lower of two limits. One that is not positive is no limit.
func lowerLimit(a, b int64) int64 {
	if a <= 0 || b > 0 && b < a {
		return max(b, 0)
	}
	return a
}

// groupLimit returns the memory limit of the control group, or 0.
func groupLimit(root fs.FS) (limit int64) {
	for _, group := range controlGroups(root, "memory") {
		limit = lowerLimit(limit, lowerLimit(numberIn(root, group+"/memory.max", 0), numberIn(root, group+"/memory.limit_in_bytes", 0)))
	}
	return limit
}

// Cores returns the number of processors that the affinity mask and the control group's quota allow, rounded up.
func Cores(root fs.FS) int {
	cores := allowedProcessors(root)
	for _, group := range controlGroups(root, "cpu") {
		quota, period := numberIn(root, group+"/cpu.max", 0), numberIn(root, group+"/cpu.max", 1)
		if period == 0 {
			quota, period = numberIn(root, group+"/cpu.cfs_quota_us", 0), numberIn(root, group+"/cpu.cfs_period_us", 0)
		}
		if quota > 0 && period > 0 {
			cores = min(cores, int((quota+period-1)/period))
		}
	}
	return cores
}

// allowedProcessors is runtime.NumCPU as of now. The mask may list processors that are offline.
func allowedProcessors(root fs.FS) (count int) {
	online, _ := fs.ReadFile(root, "sys/devices/system/cpu/online")
	for _, a := range processorRanges(procField(root, "proc/self/status", "Cpus_allowed_list:")) {
		for _, b := range processorRanges(strings.TrimSpace(string(online))) {
			count += max(min(a[1], b[1])-max(a[0], b[0])+1, 0)
		}
	}
	if count == 0 {
		return runtime.NumCPU()
	}
	return count
}

// processorRanges parses a list such as 0-3,8.
func processorRanges(list string) (ranges [][2]int) {
	for item := range strings.SplitSeq(list, ",") {
		from, to, _ := strings.Cut(item, "-")
		if first, err := strconv.Atoi(from); err == nil {
			last, _ := strconv.Atoi(to)
			ranges = append(ranges, [2]int{first, max(first, last)})
		}
	}
	return ranges
}

// controlGroups returns the directories of the process's control group and its ancestors, for versions 1 and 2. A container may show
// its own group as the root.
func controlGroups(root fs.FS, controller string) (directories []string) {
	text, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.SplitSeq(string(text), "\n") {
		f := strings.SplitN(line, ":", 3) // number:controllers:path
		if len(f) != 3 || f[1] != "" && !slices.Contains(strings.Split(f[1], ","), controller) {
			continue
		}
		mount := "sys/fs/cgroup"
		if f[1] != "" {
			mount += "/" + controller
		}
		for group := path.Clean("/" + f[2]); group != "/"; group = path.Dir(group) {
			directories = append(directories, mount+group)
		}
		directories = append(directories, mount)
	}
	return directories
}

// numberIn returns a word of a file as a number, or 0.
func numberIn(root fs.FS, file string, word int) (n int64) {
	text, _ := fs.ReadFile(root, file)
	if words := strings.Fields(string(text)); word < len(words) {
		n, _ = strconv.ParseInt(words[word], 10, 64)
	}
	return n
}

// procField returns the word after a label, or "".
func procField(root fs.FS, file, label string) string {
	text, _ := fs.ReadFile(root, file)
	_, rest, _ := strings.Cut(string(text), label)
	for word := range strings.FieldsSeq(rest) {
		return word
	}
	return ""
}
