/**
 * BBR version 3, from draft-ietf-ccwg-bbr-06, whose sections and names this file follows. It imports only types of
 * `putnext/congestion`, so a copy works as a user's control. Amounts are in bytes, rates in bytes per second. Fractions
 * pass between methods in fields: as arguments or results, V8 would allocate them.
 *
 * It differs from the draft in five ways:
 * - §5.3.3.7: A probe that began without a queue also ends when it exceeds 1.25 times the bandwidth-delay product,
 *   because three rounds of probing double the RTT.
 * - §5.3.3.2: If the queue grows while cruising, BBR returns to ProbeBW_DOWN, because jitter makes it overestimate the rate.
 * - §5.5.6: ProbeRTT also ages the maximum rate if the rate has halved, because no probe completes after a steep drop.
 * - §5.3.1.3: Startup counts the ACKs that reveal a loss, and not lost ranges, because samples have no sequence numbers.
 * - §3.7 leaves ECN open. A mark ends a probe, and cuts the data in flight by up to 30 % until the next probe.
 */
import type { AckSample, CongestionControl, CongestionEvent, CongestionFlow, LossSample } from './control.ts'

/** The states and their gains (§5.6.1). */
const STARTUP = { name: 'Startup', pacingGain: 2.77, cwndGain: 2, isProbeBw: false }
const DRAIN = { name: 'Drain', pacingGain: 0.5, cwndGain: 2, isProbeBw: false }
const DOWN = { name: 'ProbeBW_DOWN', pacingGain: 0.9, cwndGain: 2, isProbeBw: true }
const CRUISE = { name: 'ProbeBW_CRUISE', pacingGain: 1, cwndGain: 2, isProbeBw: true }
const REFILL = { name: 'ProbeBW_REFILL', pacingGain: 1, cwndGain: 2, isProbeBw: true }
const UP = { name: 'ProbeBW_UP', pacingGain: 1.25, cwndGain: 2.25, isProbeBw: true }
const PROBE_RTT = { name: 'ProbeRTT', pacingGain: 1, cwndGain: 0.5, isProbeBw: false }

const LOSS_THRESH = 0.02
const BETA = 0.7
const HEADROOM = 0.15
const PACING_MARGIN = 0.99
const PACING_RATE_MIN = 100
const MIN_PIPE_SEGMENTS = 4
const STARTUP_LOSS_RANGES = 6
const EXTRA_ACKED_ROUNDS = 10
const RENO_ROUNDS_MAX = 63
const MIN_RTT_FILTER_US = 10e6
const PROBE_RTT_INTERVAL_US = 5e6
const PROBE_RTT_US = 200e3

class Bbr {
  state = STARTUP
  bw = 0
  bdp = 0
  /** The highest delivery rates of this ProbeBW cycle, and of this one and the last. */
  cycleBw = 0
  maxBw = 0
  bwShortterm = Infinity
  inflightShortterm = Infinity
  inflightLongterm = Infinity
  readonly round = { count: 0, isStart: false, nextDelivered: 0, ofDrain: 0 }
  /** The signals of one round trip, which the first loss begins anew. */
  readonly latest = { bw: 0, inflight: 0, hasLoss: false, lossRanges: 0, nextDelivered: 0 }
  readonly full = { bw: 0, flatRounds: 0, isNow: false, isReached: false }
  readonly extra = { acked: 0, sinceUs: 0, delivered: 0, byRound: new Int32Array(EXTRA_ACKED_ROUNDS) }
  readonly minRtt = { us: Infinity, atUs: 0 }
  readonly probeRtt = { minUs: Infinity, atUs: 0, doneUs: 0, isRoundDone: false, isIdleRestart: false }
  /** The next probe for bandwidth, and the segments by which it raises `inflightLongterm` in a round trip. */
  readonly probe = { atUs: 0, roundsWaited: 0, growth: 1, wasDrained: false }
  readonly lastProbe = { isSampled: false, isStopping: false, wasTooHigh: false, wasPrecautionary: false }
  readonly saved = { state: CRUISE, bwShortterm: 0, inflightShortterm: 0, inflightLongterm: 0 }
  isRepairing = false
  priorCwnd = 0
  readonly initialCwnd: number

  constructor(flow: CongestionFlow) {
    this.initialCwnd = this.bdp = flow.cwnd
    this.minRtt.us = flow.srttUs || Infinity
    this.minRtt.atUs = this.probeRtt.atUs = this.extra.sinceUs = flow.nowUs
    flow.pacingRate = Math.max((STARTUP.pacingGain * flow.cwnd * 1e6) / (flow.srttUs || 1e3), PACING_RATE_MIN)
  }

  /** §5.2.3 */
  ack(flow: CongestionFlow, sample: AckSample): void {
    this.updateRoundAndMaxBw(flow, sample)
    this.updateCongestionSignals(flow, sample)
    this.updateAckAggregation(flow, sample)
    this.checkFullBw(sample)
    if (this.full.isReached && !this.endProbeSamples(flow, sample)) {
      this.raiseInflightLongterm(flow, sample)
      this.advanceState(flow, sample)
    }
    this.updateMinRtt(flow, sample)
    if (this.state === PROBE_RTT) this.handleProbeRtt(flow)
    this.bw = Math.min(this.maxBw, this.bwShortterm)
    if (this.minRtt.us !== Infinity) this.bdp = (this.bw * this.minRtt.us) / 1e6
    this.setPacingRate(flow, this.state)
    this.setCwnd(flow, sample)
  }

  /** §5.5.1, §5.5.5 */
  private updateRoundAndMaxBw(flow: CongestionFlow, sample: AckSample): void {
    const { round } = this
    round.isStart = sample.priorDelivered >= round.nextDelivered
    if (round.isStart) {
      round.nextDelivered = flow.delivered
      round.count++
      this.probe.roundsWaited++
    }
    if (sample.isAppLimited && sample.deliveryRate < this.maxBw) return
    this.cycleBw = Math.max(this.cycleBw, sample.deliveryRate)
    this.maxBw = Math.max(this.maxBw, this.cycleBw)
  }

  /** §5.5.10.3, §5.3.1.3. Each ACK that reveals a loss counts as one lost range. */
  private updateCongestionSignals(flow: CongestionFlow, sample: AckSample): void {
    const { latest, state } = this
    latest.bw = Math.max(latest.bw, sample.deliveryRate)
    latest.inflight = Math.max(latest.inflight, sample.delivered)
    if (sample.newlyLost > 0) latest.lossRanges++
    const isRoundEnd = sample.priorDelivered >= latest.nextDelivered
    const hasManyLosses = isRoundEnd && latest.lossRanges >= STARTUP_LOSS_RANGES && isTooHigh(flow, sample)
    if (state === STARTUP && flow.inRecovery && (hasManyLosses || !flow.hasSack)) {
      this.saved.state = STARTUP
      this.full.isReached = true
      this.inflightLongterm = Math.max(this.bdp, latest.inflight)
    }
    if (!isRoundEnd) return
    if (latest.hasLoss && state !== STARTUP && state !== REFILL && state !== UP) {
      if (this.bwShortterm === Infinity) this.bwShortterm = this.maxBw
      if (this.inflightShortterm === Infinity) this.inflightShortterm = flow.cwnd
      this.bwShortterm = Math.max(latest.bw, BETA * this.bwShortterm)
      this.inflightShortterm = Math.max(latest.inflight, BETA * this.inflightShortterm)
    }
    latest.nextDelivered = flow.delivered
    latest.bw = sample.deliveryRate
    latest.inflight = sample.delivered
    latest.hasLoss = false
    latest.lossRanges = 0
  }

  /** §5.5.9 */
  private updateAckAggregation(flow: CongestionFlow, sample: AckSample): void {
    const { extra } = this
    const slot = this.full.isReached ? this.round.count % EXTRA_ACKED_ROUNDS : 0
    if (this.round.isStart) {
      extra.acked = extra.byRound[slot] = 0
      for (let i = 0; i < EXTRA_ACKED_ROUNDS; i++) extra.acked = Math.max(extra.acked, extra.byRound[i]!)
    }
    let expected = (this.bw * (flow.nowUs - extra.sinceUs)) / 1e6
    if (extra.delivered <= expected) {
      extra.delivered = expected = 0
      extra.sinceUs = flow.nowUs
    }
    extra.delivered += sample.newlyAcked
    extra.byRound[slot] = Math.max(extra.byRound[slot]!, Math.min(extra.delivered - expected, flow.cwnd))
    extra.acked = Math.max(extra.acked, extra.byRound[slot])
  }

  /** §5.3.1.2 */
  private checkFullBw(sample: AckSample): void {
    const { full } = this
    if (full.isNow || !this.round.isStart || sample.isAppLimited || sample.deliveryRate === 0) return
    if (sample.deliveryRate >= full.bw * 1.25) this.resetFullBw(sample)
    else if (++full.flatRounds >= 3) full.isNow = full.isReached = true
  }

  private resetFullBw(baseline: AckSample | null): void {
    this.full.bw = baseline === null ? 0 : baseline.deliveryRate
    this.full.flatRounds = 0
    this.full.isNow = false
  }

  /** Ends the cycle one round trip after its probe (§5.5.6). Returns whether another probe begins at once (§5.3.3.6). */
  private endProbeSamples(flow: CongestionFlow, sample: AckSample): boolean {
    const { lastProbe } = this
    if (!lastProbe.isStopping || !this.round.isStart) return false
    lastProbe.isStopping = lastProbe.isSampled = false
    if (!this.state.isProbeBw) return false
    this.advanceMaxBw(sample)
    if (!lastProbe.wasPrecautionary || lastProbe.wasTooHigh) return false
    this.startRefill(flow)
    return true
  }

  private advanceMaxBw(sample: AckSample): void {
    if (sample.isAppLimited || this.cycleBw === 0) return
    this.maxBw = this.cycleBw
    this.cycleBw = 0
  }

  /** §5.3.3.5 */
  private raiseInflightLongterm(flow: CongestionFlow, sample: AckSample): void {
    if (isTooHigh(flow, sample)) return
    this.inflightLongterm = Math.max(this.inflightLongterm, sample.txInFlight)
    if (this.state !== UP || !flow.isCwndLimited || flow.cwnd < Math.floor(this.inflightLongterm)) return
    // A plateau that this bound causes says nothing about the path.
    this.resetFullBw(sample)
    this.inflightLongterm += sample.newlyAcked * Math.min((this.probe.growth * flow.mss) / flow.cwnd, 1)
    if (this.round.isStart) this.probe.growth *= 2
  }

  /** §5.3.2, §5.3.3.9 */
  private advanceState(flow: CongestionFlow, sample: AckSample): void {
    const { state, round, probe, lastProbe } = this
    const drained = Math.max((this.maxBw * this.minRtt.us) / 1e6, offloadBudget(flow))
    const slack = this.extra.acked + 2 * flow.mss
    if (state === STARTUP) {
      this.state = DRAIN
      round.ofDrain = round.count
    } else if (state === DRAIN) {
      if (flow.inFlight <= Math.max(this.bdp, offloadBudget(flow)) || round.count > round.ofDrain + 3)
        this.startDown(flow)
    } else if (state === DOWN || state === CRUISE) {
      const renoRounds = Math.min(Math.min(this.bdp, flow.cwnd) / flow.mss, RENO_ROUNDS_MAX)
      if (flow.nowUs > probe.atUs || probe.roundsWaited >= renoRounds) this.startRefill(flow)
      else if (flow.inFlight <= Math.min(drained, this.inflightWithHeadroom(flow))) this.state = CRUISE
      // Not in the draft, where a rate that jitter overstated fills the queue until the next probe.
      else if (flow.inFlight > drained + slack) this.state = DOWN
    } else if (state === REFILL && round.isStart) {
      this.state = UP
      lastProbe.isSampled = true
      this.resetFullBw(sample)
    } else if (state === UP) {
      // The flight before this ACK, which falls short of the window by up to a segment.
      const reached = flow.inFlight + sample.newlyAcked + flow.mss
      lastProbe.wasPrecautionary = lastProbe.wasTooHigh && reached > this.inflightLongterm
      // Not in the draft, whose three flat rounds double the delay. Behind another flow's queue they are needed.
      const hasOwnQueue = probe.wasDrained && flow.inFlight > UP.pacingGain * drained + slack
      if (!lastProbe.wasPrecautionary && !this.full.isNow && !hasOwnQueue) return
      lastProbe.wasTooHigh = false
      this.startDown(flow)
    }
  }

  private startDown(flow: CongestionFlow): void {
    this.state = DOWN
    this.latest.hasLoss = false
    this.latest.bw = this.latest.inflight = 0
    this.probe.roundsWaited = flow.random() < 0.5 ? 0 : 1
    this.probe.atUs = flow.nowUs + (2 + flow.random()) * 1e6
    this.lastProbe.isStopping = true
    this.round.nextDelivered = flow.delivered
  }

  private startRefill(flow: CongestionFlow): void {
    this.probe.wasDrained = this.state === CRUISE
    this.state = REFILL
    this.bwShortterm = this.inflightShortterm = Infinity
    this.probe.growth = 1
    this.lastProbe.wasPrecautionary = this.lastProbe.isStopping = false
    this.round.nextDelivered = flow.delivered
  }

  private inflightWithHeadroom(flow: CongestionFlow): number {
    const bytes = Math.min(this.inflightLongterm - flow.mss, this.inflightLongterm * (1 - HEADROOM), 2 ** 30)
    return Math.max(bytes | 0, MIN_PIPE_SEGMENTS * flow.mss)
  }

  /** §5.3.4.3 */
  private updateMinRtt(flow: CongestionFlow, sample: AckSample): void {
    const { minRtt, probeRtt } = this
    const isExpired = flow.nowUs > probeRtt.atUs + PROBE_RTT_INTERVAL_US
    if (sample.rttUs >= 0 && (sample.rttUs < probeRtt.minUs || isExpired)) {
      probeRtt.minUs = sample.rttUs
      probeRtt.atUs = flow.nowUs
    }
    if (probeRtt.minUs < minRtt.us || flow.nowUs > minRtt.atUs + MIN_RTT_FILTER_US) {
      minRtt.us = probeRtt.minUs
      minRtt.atUs = probeRtt.atUs
    }
    if (isExpired && this.state !== PROBE_RTT && !probeRtt.isIdleRestart) {
      // Not in the draft. After a steep fall of the rate, rounds take so long that ProbeRTT interrupts every cycle.
      // The old maximum would never expire, and the queue would grow with each new minimum of the round trip.
      if (sample.deliveryRate < PROBE_RTT.cwndGain * this.bw) this.advanceMaxBw(sample)
      this.saveCwnd(flow)
      this.state = PROBE_RTT
      probeRtt.doneUs = Infinity
      this.lastProbe.isStopping = true
      this.round.nextDelivered = flow.delivered
    }
    probeRtt.isIdleRestart = false
  }

  private handleProbeRtt(flow: CongestionFlow): void {
    const { probeRtt } = this
    flow.markAppLimited()
    if (probeRtt.doneUs !== Infinity) {
      probeRtt.isRoundDone ||= this.round.isStart
      if (probeRtt.isRoundDone) this.checkProbeRttDone(flow)
    } else if (flow.inFlight <= Math.max(PROBE_RTT.cwndGain * this.bdp, MIN_PIPE_SEGMENTS * flow.mss)) {
      probeRtt.doneUs = flow.nowUs + PROBE_RTT_US
      probeRtt.isRoundDone = false
      this.round.nextDelivered = flow.delivered
    }
  }

  private checkProbeRttDone(flow: CongestionFlow): void {
    if (flow.nowUs <= this.probeRtt.doneUs) return
    this.probeRtt.atUs = flow.nowUs
    flow.cwnd = Math.max(flow.cwnd, this.priorCwnd)
    this.bwShortterm = this.inflightShortterm = Infinity
    if (this.full.isReached) this.startDown(flow)
    this.state = this.full.isReached ? CRUISE : STARTUP
  }

  /** §5.6.2 */
  private setPacingRate(flow: CongestionFlow, gains: typeof STARTUP): void {
    const rate = gains.pacingGain * this.bw * PACING_MARGIN
    if (rate > (this.full.isReached ? 0 : flow.pacingRate)) flow.pacingRate = Math.max(rate, PACING_RATE_MIN)
  }

  /** §5.6.4 */
  private setCwnd(flow: CongestionFlow, sample: AckSample): void {
    const { state } = this
    const target = state.cwndGain * this.bdp
    const most = Math.max(target + this.extra.acked, offloadBudget(flow)) + (state === UP ? 2 * flow.mss : 0)
    let { cwnd } = flow
    if (this.full.isReached) cwnd = Math.min(cwnd + sample.newlyAcked, most)
    else if (cwnd < most || flow.delivered < this.initialCwnd) cwnd += sample.newlyAcked
    if (state === PROBE_RTT) cwnd = Math.min(cwnd, target)
    if (state === PROBE_RTT || state === CRUISE) cwnd = Math.min(cwnd, this.inflightWithHeadroom(flow))
    cwnd = Math.min(cwnd, this.inflightLongterm, this.inflightShortterm)
    flow.cwnd = Math.max(Math.floor(cwnd), MIN_PIPE_SEGMENTS * flow.mss)
  }

  /** §5.5.10.2 */
  lost(flow: CongestionFlow, sample: LossSample): void {
    this.saveState(flow)
    this.noteLoss(flow)
    if (!this.lastProbe.isSampled || !isTooHigh(flow, sample)) return
    this.lastProbe.wasTooHigh = true
    this.lastProbe.isSampled = false
    const before = sample.txInFlight - sample.newlyLost
    const atLoss = before + (LOSS_THRESH * before - (sample.lost - sample.newlyLost)) / (1 - LOSS_THRESH)
    if (!sample.isAppLimited) this.inflightLongterm = Math.max(atLoss, BETA * Math.min(this.bdp, flow.cwnd))
    if (this.state !== UP) return
    this.saved.state = UP
    this.startDown(flow)
  }

  private noteLoss(flow: CongestionFlow): void {
    if (!this.latest.hasLoss) this.latest.nextDelivered = flow.delivered
    this.latest.hasLoss = true
  }

  /** §5.4.1, §5.6.4.4 */
  event(flow: CongestionFlow, event: CongestionEvent): void {
    if (event === 'recovery' || event === 'timeout') this.saveState(flow)
    if (event === 'timeout') flow.cwnd = flow.inFlight + flow.mss
    else if (event === 'tail-loss') this.noteLoss(flow)
    else if (event === 'recovered' || event === 'undo') {
      this.isRepairing = false
      flow.cwnd = Math.max(flow.cwnd, this.priorCwnd)
      if (event === 'undo') this.undo(flow)
    } else if (event === 'restart') {
      this.probeRtt.isIdleRestart = true
      this.extra.sinceUs = flow.nowUs
      this.extra.delivered = 0
      if (this.state.isProbeBw) this.setPacingRate(flow, CRUISE)
      else if (this.state === PROBE_RTT) this.checkProbeRttDone(flow)
    } else if (event === 'ecn') {
      // §3.7 demands a response and names none. A mark ends the probe, and cuts the flight until the next one.
      this.full.isReached = true
      if (this.state === REFILL || this.state === UP) this.startDown(flow)
      this.inflightShortterm = Math.max(BETA * flow.inFlight, Math.min(this.bdp, BETA * flow.cwnd))
    }
  }

  private saveCwnd(flow: CongestionFlow): void {
    this.priorCwnd = Math.max(flow.cwnd, this.isRepairing || this.state === PROBE_RTT ? this.priorCwnd : 0)
  }

  /** §5.5.11.1, but only once for a recovery, since TCP undoes it as a whole. */
  private saveState(flow: CongestionFlow): void {
    this.saveCwnd(flow)
    if (this.isRepairing) return
    this.isRepairing = true
    this.saved.state = CRUISE
    this.saved.bwShortterm = this.bwShortterm
    this.saved.inflightShortterm = this.inflightShortterm
    this.saved.inflightLongterm = this.inflightLongterm
  }

  /** §5.5.11.2 */
  private undo(flow: CongestionFlow): void {
    const { saved, state } = this
    this.latest.hasLoss = false
    this.resetFullBw(null)
    this.bwShortterm = Math.max(this.bwShortterm, saved.bwShortterm)
    this.inflightShortterm = Math.max(this.inflightShortterm, saved.inflightShortterm)
    this.inflightLongterm = Math.max(this.inflightLongterm, saved.inflightLongterm)
    if (saved.state === STARTUP) {
      this.full.isReached = false
      if (state !== PROBE_RTT) this.state = STARTUP
    } else if (saved.state === UP && state !== UP && state !== PROBE_RTT) this.startRefill(flow)
    saved.state = CRUISE
  }
}

const isTooHigh = (flow: CongestionFlow, sample: LossSample): boolean =>
  sample.lost > (flow.hasSack ? sample.txInFlight * LOSS_THRESH : 0)

/** Three send quanta, which keep offloading hosts busy (§5.5.8.1, §5.6.3). */
const offloadBudget = (flow: CongestionFlow): number =>
  3 * Math.max(Math.min(flow.pacingRate / 1e3, 65_536) | 0, 2 * flow.mss)

export const bbr: CongestionControl<Bbr> = {
  name: 'bbr',
  ownsWindow: true,
  init: flow => new Bbr(flow),
  ack: (flow, sample) => flow.state.ack(flow, sample),
  lost: (flow, sample) => flow.state.lost(flow, sample),
  event: (flow, event) => flow.state.event(flow, event),
}
