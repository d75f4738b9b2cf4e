import { describe, expect, it } from 'vitest'
import { EXPIRED } from './calls.ts'
import { CACHED_REPLY_BYTES_MAX } from './limits.ts'
import { Sessions } from './sessions.ts'

const replyOf = (number: number): Uint8Array => Uint8Array.of(0, number)

/** Session 1, whose client gave up the calls between those that ran. */
function withGaps(): Sessions {
  const sessions = new Sessions()
  sessions.open(1)
  const session = sessions.resume(1, 1)!
  for (const number of [2, 3, 6, 9]) sessions.cacheReply(session, number, replyOf(number))
  return sessions
}

/** @returns for the calls 1 to 10: the number in its reply, `-` if it has expired, or `new` */
function repliesFrom(sessions: Sessions, firstOpen: number): string {
  const session = sessions.resume(1, firstOpen)!
  const replies = Array.from({ length: 10 }, (_, at) => sessions.replyTo(session, at + 1))
  return replies.map(reply => (reply === EXPIRED ? '-' : (reply?.[1] ?? 'new'))).join(' ')
}

describe('a session with gaps in its numbers', () => {
  it('keeps each reply until its client no longer waits for it', () => {
    const sessions = withGaps()
    expect([1, 3, 5, 2, 9, 10].map(firstOpen => repliesFrom(sessions, firstOpen))).toEqual([
      '- 2 3 - - 6 - - 9 new',
      '- - 3 - - 6 - - 9 new',
      '- - - - - 6 - - 9 new',
      '- - - - - 6 - - 9 new',
      '- - - - - - - - 9 new',
      '- - - - - - - - - new',
    ])
    expect(sessions.save()[0]!.replies.size).toBe(0)
  })

  it('is saved in the form that older snapshots have, and restored from it', () => {
    const sessions = withGaps()
    sessions.resume(1, 3)
    const replies = new Map([3, 6, 9].map(number => [number, replyOf(number)]))
    const saved = { id: 1, usedMs: 0, firstOpen: 3, lastNumber: 9, replies }
    expect(sessions.save().map(Object.entries)).toEqual([Object.entries(saved)])
    const restored = new Sessions()
    restored.restore([saved], 0)
    expect(repliesFrom(restored, 3)).toBe('- - 3 - - 6 - - 9 new')
    expect(repliesFrom(restored, 7)).toBe('- - - - - - - - 9 new')
  })

  it('frees the room of the replies that it drops, also after a restore', () => {
    const large = new Uint8Array(0.6 * CACHED_REPLY_BYTES_MAX)
    const first = withGaps()
    first.cacheReply(first.resume(1, 1)!, 12, large)
    const restored = new Sessions()
    restored.restore(first.save(), 0)
    for (const sessions of [first, restored]) {
      const isKept = (firstOpen: number, number: number): boolean => {
        const session = sessions.resume(1, firstOpen)!
        sessions.cacheReply(session, number, large)
        return sessions.replyTo(session, number) === large
      }
      expect([isKept(11, 15), isKept(14, 18)]).toEqual([false, true])
    }
  })
})
