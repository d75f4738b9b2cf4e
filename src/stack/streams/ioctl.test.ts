/** Requests that cannot be made or answered as they should: nothing is left behind, and whoever asked hears of it. */
import { afterEach, expect, it } from 'vitest'
import { StackError } from '../base/errors.ts'
import { makeTestRuntime } from '../checks/testing/runtime.ts'
import { ackIoctl, IOC_ARGUMENT_BYTES_MAX, nakIoctl } from './ioctl.ts'
import { allocb, freemsg } from './mblk/alloc.ts'
import type { Mblk } from './mblk/mblk.ts'
import { M_IOCTL } from './mblk/types.ts'
import { putnext } from './putnext.ts'
import type { Queue } from './queue.ts'
import { Stream } from './stream.ts'

const { runtime, arena, finish } = makeTestRuntime({ arenaOptions: { sizeBytes: 1024 * 1024 } })

afterEach(finish)

function open(answer: (q: Queue<null>, mp: Mblk) => void): Stream {
  const write = { put: (q: Queue<null>, mp: Mblk) => (mp.type === M_IOCTL ? answer(q, mp) : freemsg(mp)) }
  const read = { put: putnext }
  return Stream.open(runtime, {
    name: 'answers',
    driver: true,
    hiwat: 1,
    lowat: 1,
    open: () => null,
    close: () => {},
    read,
    write,
  })
}

it('an argument that is too long or no JSON rejects, and its block comes home', async () => {
  const stream = open((q, mp) => ackIoctl(q, mp))
  const circle: { self?: unknown } = {}
  circle.self = circle
  await expect(stream.ioctl('x', 'y'.repeat(IOC_ARGUMENT_BYTES_MAX + 1))).rejects.toThrow('too long')
  await expect(stream.ioctl('x', circle)).rejects.toThrow(TypeError)
})

it('an answer that does not fit is a refusal', async () => {
  const stream = open((q, mp) => ackIoctl(q, mp, 'y'.repeat(IOC_ARGUMENT_BYTES_MAX + 1)))
  await expect(stream.ioctl('x')).rejects.toMatchObject({ code: 'ERR_MSG_TOO_LONG' })
})

it('without a block left a refusal comes all the same', async () => {
  const taken: Mblk[] = []
  const stream = open((q, mp) => {
    for (let bp = allocb(arena, 1); bp !== null; bp = allocb(arena, 1)) taken.push(bp)
    nakIoctl(q, mp, new StackError('ERR_BUSY', 'not now'))
  })
  const asked = stream.ioctl('x')
  for (const bp of taken) freemsg(bp)
  await expect(asked).rejects.toBeInstanceOf(StackError)
})

it('ioctlNow returns an immediate answer, and throws a refusal', () => {
  expect(open((q, mp) => ackIoctl(q, mp, 7)).ioctlNow('x')).toBe(7)
  const refusing = open((q, mp) => nakIoctl(q, mp, new StackError('ERR_BUSY', 'not now')))
  expect(() => refusing.ioctlNow('x')).toThrow('not now')
})

it('ioctlNow gives a later answer to its callback, and throws without one', () => {
  const waiting: [Queue<null>, Mblk][] = []
  const stream = open((q, mp) => void waiting.push([q, mp]))
  const answers: unknown[] = []
  expect(stream.ioctlNow('x', undefined, answer => answers.push(answer))).toBeUndefined()
  expect(() => stream.ioctlNow('y')).toThrow(expect.objectContaining({ code: 'ERR_WOULD_BLOCK' }))
  for (const [index, [q, mp]] of waiting.entries()) ackIoctl(q, mp, index)
  expect(answers).toEqual([{ value: 0 }])
})
