import { expect, it } from 'vitest'
import { PathWatch } from './path-watch.ts'

/** Plays a heartbeat each half second. @returns the frames that are reported as delayed, and the last text */
function play(trips: readonly number[], askedMs: number, frames = 10): [number, string | undefined] {
  const tunnel = { link: { name: 'a--b' }, sent: 0 }
  const watch = new PathWatch('m2', () => askedMs)
  const found = trips.flatMap((ms, token) => {
    watch.onSent(token, 500 * token)
    tunnel.sent += frames
    return watch.onReply(token, 500 * token + ms, [tunnel])
  })
  return [found.reduce((sum, { count }) => sum + count, 0), found.at(-1)?.text]
}

it.each<[string, number[], number, number]>([
  ['a healthy network', [0.5, 0.6, 0.4, 0.7, 0.5], 10, 0],
  ['single stalls', [0.5, 90, 80, 70, 0.5, 90], 0, 0],
  ['a long but steady path under a link without a delay', [30, 31, 30, 32, 30], 0, 0],
  ['the same path under a link of 400 ms', [30, 31, 30, 32, 30], 400, 0],
  ['the same path under a link of 100 ms', [30, 31, 30, 32, 30], 100, 40],
  ['a queue that builds up', [0.5, 20, 90, 300, 200, 250, 0.5, 0.5], 0, 40],
])('judges %s', (_, trips, askedMs, frames) => expect(play(trips, askedMs)[0]).toBe(frames))

it('names the worst round trip, and spares an idle link', () => {
  const trips = [0.5, 20, 300, 90, 200]
  expect(play(trips, 0)[1]).toMatch(/to m2 .* up to 300.0 ms, and at best 0.5 ms$/)
  expect(play(trips, 0, 0)[0]).toBe(0)
})
