package kvtest

import "datapunk/kv"

// since checks that scans with ScanOptions.Since find changed and deleted rows, and that Vacuum keeps the tombstones
// for which DB.Remember has asked.
func since(f *fixture) {
	s := f.session()
	f.write("a", "1", "b", "1", "c", "1", "d", "1", "e", "1")
	f.write("d", "")
	at := f.db.Visible()
	f.check(f.db.Remember(5, at))
	changed := func(from kv.Timestamp, want string) {
		f.Helper()
		tx := f.begin(s)
		defer tx.Rollback()
		v := f.view(tx)
		defer v.Close()
		for step := range 3 {
			f.expectScan(v.Scan(Whole(5), kv.ScanOptions{Since: from}), step+1, want)
		}
	}
	changed(at, "")
	f.write("b", "")
	f.write("a", "2", "x", "1")
	f.write("x", "", "a", "3")
	later := f.db.Visible()
	for range 2 {
		_, err := f.db.Vacuum(f.ctx, Whole(5))
		f.check(err)
		f.check(f.db.Checkpoint())
		changed(at, "a=3 b= x= ")
		changed(later, "")
	}
	f.write("b", "2", "e", "")
	changed(at, "a=3 b=2 e= x= ")
	changed(later, "b=2 e= ")

	// A transaction also finds its own writes, but not those of later commands.
	tx := f.begin(s)
	f.put(tx, "c", "2")
	f.check(tx.LockRow(f.ctx, k("a"), kv.Exclusive, kv.Wait{}))
	f.check(tx.Delete(k("a"), nil))
	tx.NextCommand()
	v := f.view(tx)
	f.put(tx, "f", "2")
	f.expectScan(v.Scan(Whole(5), kv.ScanOptions{Since: later}), 2, "a= b=2 c=2 e= ")
	v.Close()
	tx.Rollback()

	f.check(f.db.Remember(5, later))
	_, err := f.db.Vacuum(f.ctx, Whole(5))
	f.check(err)
	changed(later, "b=2 e= ")
	if kept := f.db.Remembered(); kept[5] != later || len(kept) != 1 {
		f.Fatalf("%v", kept)
	}
	f.check(f.db.Forget(5))
	_, err = f.db.Vacuum(f.ctx, Whole(5))
	f.check(err)
	changed(later, "b=2 ")
	f.dead(false)
}
