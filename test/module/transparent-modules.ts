/** Correct modules that pass a byte stream on unchanged, each of which holds data in another way. */
import * as s from '../../src/stack/checks/index.ts'

export const TRANSPARENT = ['queueing', 'pacing', 'delaying', 'copying', 'flushing', 'history'] as const

/** One direction of an instance. */
interface Way {
  readonly timer: s.Timer
  readonly held: s.Mblk[]
}
type Q = s.Queue<Record<'up' | 'down', Way>>

const wayOf = (q: Q): Way => q.state[q.isRead ? 'up' : 'down']

function arm(q: Q): void {
  const { clock, timers } = q.stream.runtime
  if (!wayOf(q).timer.armed) timers.arm(wayOf(q).timer, s.after(clock.now(), s.milliseconds(3)))
}

function sendQueued(q: Q): void {
  for (let mp = s.getq(q); mp !== null; mp = s.getq(q)) {
    if (!s.canputnext(q)) return s.putbq(q, mp)
    s.putnext(q, mp)
  }
}

function sendHeld(q: Q): void {
  for (const mp of wayOf(q).held.splice(0)) s.putnext(q, mp)
}

function freeHeld(q: Q): void {
  for (const mp of wayOf(q).held.splice(0)) s.freemsg(mp)
}

function holdForTimer(q: Q, mp: s.Mblk): void {
  wayOf(q).held.push(mp)
  arm(q)

  if (wayOf(q).held.length > 20) s.holdq(q)
}

function sendAndRelease(q: Q): void {
  if (!s.canputnext(q)) return arm(q)
  sendHeld(q)
  s.releaseq(q)
}

interface Behaviour {
  put(q: Q, mp: s.Mblk): void
  service?(q: Q): void
  timer?(q: Q): void
  close?(q: Q): void
}

function make(name: string, { put, service, timer, close = freeHeld }: Behaviour): s.AnyModule {
  const side = {
    put: (q: Q, mp: s.Mblk) =>
      s.isHighPriority(mp) || mp.type === s.M_IOCTL ? s.putnext(q, mp) : put(q, mp),
    ...(service && { service }),
  }
  const open = (q: Q): Way => ({ timer: q.stream.runtime.timer(q, () => timer!(q)), held: [] })
  return {
    name,
    packets: 'none',
    hiwat: 65_536,
    lowat: 16_384,
    open: read => ({ up: open(read), down: open(read.other) }),
    close(read) {
      for (const q of [read, read.other]) {
        q.stream.runtime.timers.cancel(wayOf(q).timer)
        close(q)
      }
    },
    configure(read, options) {
      if (Object(options).flush) for (const q of [read, read.other]) s.flushq(q, s.FLUSHALL)
    },
    read: side,
    write: side,
  }
}

const delaying: Behaviour = { put: holdForTimer, service() {}, timer: sendAndRelease }

/** New declarations at each call, in the order of {@link TRANSPARENT}. */
export const transparentModules = (): s.AnyModule[] => [
  // The example of flow control in docs/reference/modules.md.
  make('queueing', {
    put: (q, mp) => (q.first !== null || !s.canputnext(q) ? s.putq(q, mp) : s.putnext(q, mp)),
    service: sendQueued,
  }),
  make('pacing', {
    put: (q, mp) => [s.putq(q, mp), arm(q)],
    service: q => q.first && arm(q),
    timer: q => [sendQueued(q), q.first && arm(q)],
  }),
  make('delaying', delaying),
  make('copying', { ...delaying, put: (q, mp) => [holdForTimer(q, s.copymsg(mp)!), s.freemsg(mp)] }),
  make('flushing', { ...delaying, close: sendHeld }),
  make('history', {
    put(q, mp) {
      freeHeld(q)
      wayOf(q).held.push(s.dupmsg(mp)!)
      s.putnext(q, mp)
    },
  }),
]
