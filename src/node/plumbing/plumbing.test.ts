import { afterEach, expect, it } from 'vitest'
import { seconds } from '../../stack/base/time.ts'
import { makeTestRuntime } from '../../stack/checks/testing/runtime.ts'
import { discardDriver } from '../../stack/driver/null.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import { M_IOCTL } from '../../stack/streams/mblk/types.ts'
import type { ModuleInfo } from '../../stack/streams/module.ts'
import { putnext } from '../../stack/streams/putnext.ts'
import { Stream } from '../../stack/streams/stream.ts'
import { describeStream, sendIoctl } from './plumbing.ts'

/** Answers no request. */
const silent: ModuleInfo = {
  name: 'silent',
  hiwat: 1,
  lowat: 0,
  open: () => null,
  close: () => {},
  read: { put: putnext },
  write: { put: (q, mp) => (mp.type === M_IOCTL ? freemsg(mp) : putnext(q, mp)) },
}

const { runtime, advance, finish } = makeTestRuntime()
afterEach(finish)

it('a request that nobody answers ends with its time, or with the stream', async () => {
  const stream = Stream.open(runtime, discardDriver, { name: 's' })
  stream.push(silent)
  const late = sendIoctl(runtime, 's', null, 'any')
  advance(seconds(5))
  await expect(late).rejects.toMatchObject({ code: 'ERR_TIMED_OUT' })
  expect(stream.instances().map(({ label }) => label)).not.toContain('asker')
  const asked = sendIoctl(runtime, 's', null, 'any')
  stream.close()
  await expect(asked).rejects.toMatchObject({ code: 'ERR_STREAM_CLOSED' })
  expect(runtime.timers.idle).toBe(true)
})

it('leaves out the settings of a module if they cannot be sent as JSON', () => {
  const stream = Stream.open(runtime, discardDriver, { name: 's' })
  stream.push({ ...silent, describe: () => ({ total: 1n }), counters: () => ({ seen: 1 }) })
  expect(describeStream(stream).instances[1]).toMatchObject({ settings: null, counters: { seen: 1 } })
  stream.close()
})
