package sketch

import "cmp"

// Candlestick has the opening, highest, lowest and closing prices of a period, and its volume.
type Candlestick struct {
	Open, High, Low, Close Point
	// NoVolume is set if a trade had none.
	NoVolume bool

	started          bool
	volume, turnover total
}

// Size estimates the bytes held.
func (*Candlestick) Size() int { return 224 }

// AddPrices includes the prices of a period. Of equal extremes, the earliest counts. NaN, which cmp.Compare puts first
// whatever its sign, is an extreme only if there is no other price.
func (s *Candlestick) AddPrices(open, high, low, closing Point) {
	if !s.started || open.Compare(s.Open) < 0 {
		s.Open = open
	}
	if !s.started || cmp.Or(cmp.Compare(s.High.Value, high.Value), high.Compare(s.High)) < 0 {
		s.High = high
	}
	if !s.started || cmp.Or(cmp.Compare(-s.Low.Value, -low.Value), low.Compare(s.Low)) < 0 {
		s.Low = low
	}
	if !s.started || closing.Compare(s.Close) > 0 {
		s.Close = closing
	}
	s.started = true
}

// AddVolume adds a quantity that was traded at a price.
func (s *Candlestick) AddVolume(price, volume float64) {
	s.volume.Add(volume)
	s.turnover.AddProduct(price, volume)
}

// Merge adds the trades of another candlestick.
func (s *Candlestick) Merge(o *Candlestick) error {
	s.AddPrices(o.Open, o.High, o.Low, o.Close)
	s.volume.Merge(&o.volume.Sum)
	s.turnover.Merge(&o.turnover.Sum)
	s.NoVolume = s.NoVolume || o.NoVolume
	return nil
}

// Volume returns the sum of the quantities.
func (s *Candlestick) Volume() float64 { return s.volume.Float64() }

// Turnover returns the sum of price × quantity.
func (s *Candlestick) Turnover() float64 { return s.turnover.Float64() }

func (s *Candlestick) transfer(c *codec) {
	c.tag('k')
	c.points(&s.Open, &s.High, &s.Low, &s.Close)
	c.flag(&s.NoVolume)
	c.totals(&s.volume, &s.turnover)
	s.started = true
}
