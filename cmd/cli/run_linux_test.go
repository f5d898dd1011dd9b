package cli

import (
	"os"
	"testing"

	"datapunk/internal/testsize"
)

func TestRunAfterCtrlC(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	temporary := t.TempDir()
	s := startOnTerminal(t, temporary, "run", "--memory", "256MB", "--", "sh", "-c", `trap 'n=$((n + 1))' INT; echo ready
		until [ "$n" ]; do sleep 0.01; done; "$0" sql -At -P pager=off -c "SELECT 'served'"; echo "interrupts: $n"; trap - INT; kill -INT $$`, os.Args[0])
	s.press("", "ready")
	s.press("\x03", "served", "interrupts: 1")
	_ = s.Wait()
	wantText(t, s.ProcessState.String(), "signal: interrupt")
	wantDirectories(t, temporary, 0)
}
