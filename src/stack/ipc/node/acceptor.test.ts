import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { makeTestRuntime } from '../../checks/testing/runtime.ts'
import { ERRNO } from '../../host/host-error.ts'
import type { Shim } from '../../host/shim.ts'
import { IpcAcceptor } from './acceptor.ts'

/** A host whose accept answers what the test says; everything else works. */
class Host {
  knock: () => void = () => {}
  answers: number[] = []
  accepts = 0
  polls = false
  readonly shim = {
    attach: (...given: unknown[]) => {
      const callback = given[4] as () => void
      if (given[0] === 3) this.knock = callback
      return given[0] as number
    },
    detach: () => 0,
    fdClose: () => 0,
    pin: () => 0,
    sendDescriptor: () => 0,
    streamWrite: () => 1,
    pollStart: () => {
      this.polls = true
      return 0
    },
    pollStop: () => {
      this.polls = false
      return 0
    },
    unixAccept: () => {
      this.accepts++
      return this.answers.shift() ?? -ERRNO.EAGAIN
    },
  } as unknown as Shim
}

describe('node/ipc-door', () => {
  beforeEach(() => void vi.useFakeTimers())
  afterEach(() => void vi.useRealTimers())

  function open(host: Host) {
    const { runtime, events } = makeTestRuntime()
    const entered: number[] = []
    let refused = 0
    const door = new IpcAcceptor(
      { runtime, shim: host.shim, arenaId: 0 },
      3,
      fd => entered.push(fd),
      () => refused++,
    )
    return { door, entered, events, refused: () => refused }
  }

  it('when nobody can be let in or turned away it stops looking, longer each time, and says so once', () => {
    const host = new Host()
    const { door, entered, events } = open(host)
    for (const ms of [50, 100, 200]) {
      host.answers = [-ERRNO.ENOMEM]
      host.knock()
      expect(host.polls).toBe(false)
      vi.advanceTimersByTime(ms - 1)
      expect(host.polls).toBe(false)
      vi.advanceTimersByTime(1)
      expect(host.polls).toBe(true)
    }
    expect(host.accepts).toBe(3)
    expect(events.map(({ name }) => name)).toEqual(['ipc.cannot-accept'])
    host.answers = [7]
    host.knock()
    expect(entered).toEqual([7])
    expect(events.map(({ name }) => name)).toEqual(['ipc.cannot-accept', 'ipc.accepts-again'])
    door.close()
  })

  it('without descriptors it turns programs away with the one that it kept', () => {
    const host = new Host()
    const { door, entered, refused } = open(host)
    host.answers = [-ERRNO.EMFILE, 7, -ERRNO.EMFILE, 7]
    host.knock()
    expect(refused()).toBe(2)
    expect(entered).toEqual([])
    expect(host.polls).toBe(true)
    door.close()
  })

  it('one who left again keeps nobody waiting', () => {
    const host = new Host()
    const { door, entered, events } = open(host)
    host.answers = [-ERRNO.ECONNABORTED, 7]
    host.knock()
    expect(entered).toEqual([7])
    expect(events).toEqual([])
    door.close()
  })
})
