package math

import (
	"encoding/binary"
	"math/big"
	"math/rand/v2"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/numeric"
)

func randoms(t function.Table) {
	t["random(int4,int4)"], t["random(int8,int8)"] = function.Map2C(randomInteger[int32]), function.Map2C(randomInteger[int64])
	t["random(numeric,numeric)"] = function.Map2C(randomNumeric)
	t["random_normal(float8,float8)"] = function.Map2C(func(c *function.Call, mean, stddev float64) (float64, error) {
		return stddev*c.Env.Random.Normal() + mean, nil
	})
}

func reversedBounds() error {
	return pgerr.New(pgerr.InvalidParameterValue, "lower bound must be less than or equal to upper bound")
}

func randomInteger[T int32 | int64](c *function.Call, low, high T) (T, error) {
	if low > high {
		return 0, reversedBounds()
	}
	count := uint64(high) - uint64(low) + 1
	if count == 0 { // the whole range of bigint
		return T(c.Env.Random.Uint64()), nil
	}
	return low + T(rand.New(c.Env.Random).Uint64N(count)), nil
}

// randomNumeric draws uniformly from the values between the bounds that have the larger of their scales.
func randomNumeric(c *function.Call, low, high numeric.Decimal) (numeric.Decimal, error) {
	for k, bound := range []numeric.Decimal{low, high} {
		switch name := [...]string{"lower", "upper"}[k]; {
		case bound.IsNaN():
			return low, pgerr.Newf(pgerr.InvalidParameterValue, "%s bound cannot be NaN", name)
		case bound.IsInf():
			return low, pgerr.Newf(pgerr.InvalidParameterValue, "%s bound cannot be infinity", name)
		}
	}
	if low.Cmp(high) > 0 {
		return low, reversedBounds()
	}
	width, err := high.Sub(low)
	if err != nil {
		return low, err
	}
	scale, _ := width.Scale()
	offset, err := numeric.FromBig(randomUpTo(c.Env.Random, width.Coefficient()), scale)
	if err != nil {
		return low, err
	}
	return low.Add(offset)
}

// randomUpTo draws from [0, limit] by rejection sampling.
func randomUpTo(source function.Random, limit *big.Int) *big.Int {
	buf := make([]byte, (limit.BitLen()+63)/64*8)
	for n := new(big.Int); ; {
		for at := 0; at < len(buf); at += 8 {
			binary.BigEndian.PutUint64(buf[at:], source.Uint64())
		}
		if n.Rsh(n.SetBytes(buf), uint(8*len(buf)-limit.BitLen())).Cmp(limit) <= 0 {
			return n
		}
	}
}
