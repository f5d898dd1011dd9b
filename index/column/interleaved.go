package column

import "encoding/binary"

// In an index on the time of a table that is sorted by series, the row numbers are interleaved sequences, each of which counts up or
// down. They are stored as the sequence of each number, and the first number of each sequence.

// interleaved returns those two lists for sequences of one step, or nil if there are too many sequences.
func interleaved(numbers []int64, step int64) (sequences, firsts []int64) {
	expected := map[int64]int64{} // the sequence that a number would continue
	for i, x := range numbers {
		sequence, continues := expected[x]
		if delete(expected, x); !continues {
			if sequence, firsts = int64(len(firsts)), append(firsts, x); len(firsts) > 2048+i/8 {
				return nil, nil
			}
		}
		expected[x+step], sequences = sequence, append(sequences, sequence)
	}
	return sequences, firsts
}

// appendInterleaved returns nil unless that takes fewer bytes than most.
func (e *coldEncoder) appendInterleaved(dst []byte, numbers []int64, most int) []byte {
	for _, step := range []int64{1, -1} {
		if sequences, firsts := interleaved(numbers, step); sequences != nil {
			out := e.appendNumbers(binary.AppendUvarint(append(dst, byte(step)), uint64(len(firsts))), firsts)
			if out = e.appendNumbers(out, sequences); len(out) < most {
				return out
			}
		}
	}
	return nil
}

// interleaved reads what appendInterleaved wrote of so many numbers.
func (r *coldReader) interleaved(count int) []int64 {
	step := int64(int8(r.byte()))
	next := r.numbers(int(min(r.number(), uint64(count))))
	numbers := r.numbers(count)
	for i, sequence := range numbers {
		if r.bad = r.bad || uint64(sequence) >= uint64(len(next)); r.bad {
			return nil
		}
		numbers[i] = next[sequence]
		next[sequence] += step
	}
	return numbers
}
