// CUBIC as Linux grows it: beyond the window from before a loss, the Reno-friendly estimate keeps its slower pace.

import { cubic, defineCongestionControl } from 'putnext/congestion'

export default defineCongestionControl({
  ...cubic,
  name: 'linux-growth',
  grow(flow, bytes) {
    flow.state.prior = Number.POSITIVE_INFINITY
    cubic.grow(flow, bytes)
  },
})
