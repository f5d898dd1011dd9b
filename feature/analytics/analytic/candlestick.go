package analytic

import "datapunk/feature/analytics/analytic/sketch"

func declareCandlesticks(l *library) {
	addVolume := func(s *sketch.Candlestick, price float64, r row) {
		if last := len(r.args) - 1; r.has(last) {
			s.AddVolume(price, r.float(last))
		} else {
			s.NoVolume = true
		}
	}
	summarize(l, "candlestick_agg(ts timestamptz, price float8, volume float8?) candlestick", func(s *sketch.Candlestick, r row) error {
		p, err := r.point(0)
		s.AddPrices(p, p, p, p)
		addVolume(s, p.Value, r)
		return err
	})
	l.scalar("candlestick(ts timestamptz, open float8, high float8, low float8, close float8, volume float8?) candlestick", func(r row) (any, error) {
		t, err := r.time(0)
		s, price := new(sketch.Candlestick), func(k int) sketch.Point { return sketch.Point{Time: t, Value: r.float(k)} }
		s.AddPrices(price(1), price(2), price(3), price(4))
		addVolume(s, (s.High.Value+s.Low.Value+s.Close.Value)/3, r) // the typical price
		return s, err
	})
	summarize(l, "rollup(candlestick) candlestick", mergeStored[sketch.Candlestick])
	for i, name := range []string{"open", "high", "low", "close"} {
		declarePoint(l, name, name+"_time", "candlestick", func(s *sketch.Candlestick) sketch.Point { return [...]sketch.Point{s.Open, s.High, s.Low, s.Close}[i] })
	}
	accessor(l, "volume(candlestick) float8", func(s *sketch.Candlestick) any { return when(!s.NoVolume, s.Volume()) })
	accessor(l, "vwap(candlestick) float8", func(s *sketch.Candlestick) any { return when(!s.NoVolume, ratio(s.Turnover(), s.Volume())) })
}
