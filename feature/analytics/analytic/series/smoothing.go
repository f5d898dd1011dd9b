package series

import (
	"math"
	"slices"

	"datapunk/internal/fmath"
)

// model is additive exponential smoothing (Holt-Winters) in error-correction form. With two seasons it is Taylor's double
// seasonal method (2003): what one day teaches applies to the next days too, and not only to the same day of the week.
type model struct {
	alpha, beta, gamma, delta float64 // how much of an error goes to the level, the trend, seasonal and short
	level, trend              float64
	seasonal                  []float64 // of the longest season
	short                     []float64 // of the shorter one; a single zero if there is none
	steps                     int
	squares                   float64 // of the errors one step ahead
	observed                  int
	estimated                 int // the number of initial states
}

// initialModel decomposes the first cycles of a series without gaps.
func initialModel(y []float64, seasons Seasons, trending bool) model {
	season := seasons.longest()
	cycles := min(len(y)/season, max(8, 24/season))
	m := model{seasonal: make([]float64, season), short: []float64{0}, estimated: season}
	if seasons.Long > 0 {
		m.short = make([]float64, seasons.Short)
	}
	if trending {
		m.trend, m.estimated = medianSlope(y, max(len(y)/season/2, 1)*season), season+1
	}
	for i, x := range y[:cycles*season] { // the seasonal states include the initial level
		m.seasonal[i%season] += (x - m.trend*float64(i+1)) / float64(cycles)
	}
	if season == 1 && len(y) > 24 {
		m.seasonal[0] = (y[0]+y[1]+y[2])/3 - 2*m.trend
	}
	return m
}

func (m *model) observe(x float64) {
	seasonal, short := &m.seasonal[m.steps%len(m.seasonal)], &m.short[m.steps%len(m.short)]
	if m.level, m.steps = m.level+m.trend, m.steps+1; math.IsNaN(x) {
		return
	}
	e := x - m.level - *seasonal - *short
	m.level, m.trend, *seasonal, *short = m.level+m.alpha*e, m.trend+m.beta*e, *seasonal+m.gamma*e, *short+m.delta*e
	m.squares, m.observed = m.squares+e*e, m.observed+1
}

// run returns the model after a series.
func (m model) run(y []float64) model {
	m.seasonal, m.short = slices.Clone(m.seasonal), slices.Clone(m.short)
	for _, x := range y {
		m.observe(x)
	}
	return m
}

// fit searches a grid for the smoothing parameters with the least squared error. That of a second season comes last.
func fit(y []float64, seasons Seasons, trending bool, interrupt func() error) (model, error) {
	m, betas, gammas := initialModel(filled(y), seasons, trending), []float64{0}, []float64{0}
	if trending {
		betas = []float64{0, 0.01, 0.03, 0.1, 0.3, 0.7}
	}
	if seasons.longest() > 1 {
		gammas = []float64{0, 0.05, 0.15, 0.3, 0.6, 1}
	}
	best := m.run(y)
	try := func() error {
		if fitted := m.run(y); fitted.squares < best.squares {
			best = fitted
		}
		return interrupt()
	}
	alphas := []float64{0.01, 0.05, 0.1, 0.2, 0.3, 0.45, 0.6, 0.8, 0.9, 1}
	for _, m.alpha = range alphas {
		for _, beta := range betas {
			for _, gamma := range gammas {
				m.beta, m.gamma = beta*m.alpha, gamma*(1-m.alpha)
				if err := try(); err != nil {
					return best, err
				}
			}
		}
	}
	if seasons.Long == 0 {
		return best, nil
	}
	beta, gamma := best.beta, best.gamma
	for _, m.alpha = range alphas {
		for _, delta := range gammas[1:] {
			m.beta, m.delta = min(beta, m.alpha), delta*(1-m.alpha)
			m.gamma = min(gamma, 1-m.alpha-m.delta)
			if err := try(); err != nil {
				return best, err
			}
		}
	}
	return best, nil
}

// smooth fits a model to a series of more than one cycle. Akaike's information criterion decides whether it has a trend.
func smooth(y []float64, seasons Seasons, interrupt func() error) (*model, error) {
	m, err := fit(y, seasons, false, interrupt)
	if err != nil {
		return nil, err
	}
	trending, err := fit(y, seasons, true, interrupt)
	if float64(m.observed)*fmath.Log(m.squares/trending.squares) > 4 {
		m = trending
	}
	return &m, err
}

func (m *model) predict(horizon int) []Prediction {
	n, estimated := float64(m.observed), float64(m.estimated)
	variance := m.squares / max(n-estimated, 1) * (1 + estimated/n) // with the uncertainty of the initial states
	predictions, growth := make([]Prediction, 0, horizon), 1.0
	for ahead := 1; ahead <= horizon; ahead++ {
		at := m.steps + ahead - 1
		value := m.level + float64(ahead)*m.trend + m.seasonal[at%len(m.seasonal)] + m.short[at%len(m.short)]
		predictions = append(predictions, Prediction{value, math.Sqrt(variance * growth)})
		carried := m.alpha + float64(ahead)*m.beta
		if ahead%len(m.seasonal) == 0 {
			carried += m.gamma
		}
		if ahead%len(m.short) == 0 {
			carried += m.delta
		}
		growth += carried * carried
	}
	return predictions
}
