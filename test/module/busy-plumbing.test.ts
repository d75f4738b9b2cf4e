/** Modules are pushed, popped, set and reloaded on a TCP connection whose path is full in both directions. */

import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { OwnModules } from '../../src/node/modules/own-modules.ts'
import { prepareStreamChange, type StreamChange } from '../../src/node/plumbing/stream-change.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import * as s from '../../src/stack/checks/index.ts'
import { openSuccessor, takeOver } from '../../src/stack/checks/replace.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { RUN_SEED, seededBytes } from '../support/seed.ts'
import { TRANSPARENT, transparentModules } from './transparent-modules.ts'

const DATA = seededBytes(3_000_000)
const BUFFERS = { sendBytes: 65_536, receiveBytes: 65_536 }

/** One end of the connection. It sends DATA, and compares what it reads with DATA. */
class End {
  readonly socket: TcpConnection
  sent = 0
  got = 0
  error: string | null = null
  hasEnded = false
  private readonly into = Buffer.alloc(200_000)

  constructor(socket: TcpConnection) {
    this.socket = socket
    socket.set(BUFFERS)
    socket.onEnd = () => (this.hasEnded = true)
    socket.onClosed = (_, error) => (this.error ??= error?.code ?? null)
  }

  /** Writes small messages until the path is full. */
  write(): void {
    try {
      for (let size = 1; size > 0 && this.sent < DATA.length; this.sent += size)
        size = this.socket.write(DATA.subarray(this.sent, this.sent + 5_000))
      if (this.sent === DATA.length) this.socket.shutdown()
    } catch (error) {
      this.error ??= (error as s.StackError).code
    }
  }

  read(bytes = this.into.length): void {
    const size = this.error === null ? this.socket.fill(this.into, 0, bytes) : 0
    expect(this.into.compare(DATA, this.got, this.got + size, 0, size), `bytes from ${this.got}`).toBe(0)
    this.got += size
  }

  get outcome(): string {
    return this.error ?? (this.hasEnded ? `${this.got === DATA.length ? 'all' : this.got} bytes` : 'open')
  }
}

function connection() {
  const test = makeTestRuntime({ arenaOptions: { sizeBytes: 64 << 20, poison: false } })
  const { runtime } = test
  const stack = new InetStack(runtime)
  for (const info of transparentModules()) runtime.registry.register(info)
  const listener = TcpListener.open(runtime, { port: 7 })
  const near = new End(TcpConnection.connect(runtime, { address: '127.0.0.1', port: 7 }))
  test.advance(s.seconds(1))
  const far = new End(listener.accept()!)
  const ends = [near, far]
  const { stream } = near.socket
  onTestFinished(() => {
    stack.close()
    test.finish()
  })
  const step = (readBytes: number, ms = 5): void => {
    for (const end of ends) end.write()
    test.advance(s.milliseconds(ms))
    if (readBytes > 0) for (const end of ends) end.read(readBytes)
  }
  /** Lets time pass, with the traffic going on, until a command has ended. */
  const during = async (command: Promise<unknown>, readBytes: number): Promise<string> => {
    let result: string | undefined
    command.then(
      () => (result = 'done'),
      error => (result = `${error.code}: ${error.message}`),
    )
    for (await new Promise(setImmediate); result === undefined; await new Promise(setImmediate))
      step(readBytes, 20)
    return result
  }
  return {
    test,
    stream,
    ends,
    step,
    during,
    fill: () => Array.from({ length: 100 }, () => step(0)),
    change: (change: object, readBytes = 0) =>
      during(
        prepareStreamChange(runtime, { stream: stream.name, ...change } as StreamChange).then(one =>
          one.commit(),
        ),
        readBytes,
      ),
    finish(): string[] {
      for (let i = 0; i < 20_000 && ends.some(({ outcome }) => outcome === 'open'); i++) step(200_000)
      return ends.map(({ outcome }) => outcome)
    },
  }
}

const WHOLE = ['all bytes', 'all bytes']

describe('on a full path', () => {
  it('pop() of a module that follows flow control loses no byte', () => {
    const { stream, fill, finish } = connection()
    stream.push('queueing')
    fill()
    const read = stream.find('queueing')
    expect([read.full, read.other.full]).toEqual([true, true])
    stream.pop()
    expect(finish()).toEqual(WHOLE)
  })

  it.each(['pacing', 'delaying', 'copying'])('pop() of the module %s resets the connection', name => {
    const { test, stream, step, finish } = connection()
    stream.push(name)
    step(0, 1)
    stream.pop()
    expect(finish()).toEqual(['ERR_PLUMBING', 'ERR_CONN_RESET'])
    expect(test.events).toMatchObject([{ name: 'stream.data-lost', text: expect.stringContaining(name) }])
  })

  it.each(['history', 'flushing'])('pop() of the module %s loses no byte', name => {
    const { stream, step, finish } = connection()
    stream.push(name)
    step(0, 1)
    stream.pop()
    expect(finish()).toEqual(WHOLE)
  })

  it.each(TRANSPARENT)('the command that pops %s loses no byte, while the ends read', async name => {
    const { stream, fill, change, finish } = connection()
    stream.push(name)
    fill()
    expect(await change({ op: 'pop' }, 20_000)).toBe('done')
    expect(stream.modules).toEqual([])
    expect(finish()).toEqual(WHOLE)
  })

  it('the command refuses to pop a module whose data cannot leave', async () => {
    const { stream, fill, change, finish } = connection()
    stream.push('pacing')
    fill()
    expect(await change({ op: 'pop' })).toMatch(
      /^ERR_BUSY: pacing on tcp:\S+ still holds \d+ bytes after 5 s/,
    )
    expect(stream.modules).toEqual(['pacing'])
    expect(finish()).toEqual(WHOLE)
  })

  it.each([
    ['queueing', WHOLE],
    ['pacing', ['ERR_PLUMBING', 'ERR_CONN_RESET']],
  ])('a setting that makes %s flush its queues cuts no hole', async (name, outcomes) => {
    const { stream, fill, change, finish } = connection()
    stream.push(name)
    fill()
    expect(await change({ op: 'configure', module: name, options: { flush: true } })).toBe('done')
    expect(finish()).toEqual(outcomes)
  })

  it.each([
    ['queueing', 'sent'],
    ['delaying', 'reset'],
  ])('data that waits in %s is %s when the program closes', (name, fate) => {
    const { stream, ends, test } = connection()
    const [near, far] = ends as [End, End]
    stream.push(name)
    for (let i = 0; i < (fate === 'sent' ? 100 : 1); i++) {
      near.write()
      test.settle()
    }
    near.socket.close()
    for (let i = 0; i < 1_000 && far.outcome === 'open'; i++) {
      far.read()
      test.advance(s.milliseconds(5))
    }
    expect(far.outcome).toBe(fate === 'sent' ? `${near.sent} bytes` : 'ERR_CONN_RESET')
  })

  it('a module that fails resets the connection, even if the module above swallows the error', () => {
    const { stream, step, finish } = connection()
    const base = transparentModules()[0]!
    stream.push({ ...base, name: 'wrong', write: { put: (q, mp) => [s.freemsg(mp), s.putnext(q, mp)] } })
    stream.push({
      ...base,
      read: { put: (q, mp) => (mp.type === s.M_ERROR ? s.freemsg(mp) : s.putnext(q, mp)) },
    })
    step(0)
    expect(finish()).toEqual(['ERR_CONN_ABORTED', 'ERR_CONN_RESET'])
  })
})

describe('a connection module on a full path', () => {
  /** Passes records of 7,001 bytes unchanged, so it nearly always holds part of one. */
  const pass = (bytes: Buffer, send: (bytes: Uint8Array) => void, _: null, isLast: boolean): number => {
    const size = bytes.length >= 7_001 ? 7_001 : isLast ? bytes.length : 0
    send(bytes.subarray(0, size))
    return size
  }
  const records = (more: object = {}): s.AnyModule =>
    defineConnectionModule({ name: 'records', open: () => null, up: pass, down: pass, ...more })
  const wholeRecords = { down: (bytes: Buffer, send: () => void) => pass(bytes, send, null, false) }
  const handshake = { isReady: () => false }
  const RESET = ['ERR_PROTOCOL', 'ERR_CONN_RESET']
  const replace = (stream: s.Stream, info: s.AnyModule): void =>
    takeOver(stream.find('records'), openSuccessor(stream.find('records'), info))

  it.each<[string, object, (stream: s.Stream) => void, string[]]>([
    ['is popped', {}, stream => stream.pop(), WHOLE],
    ['is popped within a record that it cannot end', wholeRecords, stream => stream.pop(), RESET],
    ['is popped during its handshake', handshake, stream => stream.pop(), RESET],
    ['is reloaded', {}, stream => replace(stream, records()), WHOLE],
    ['is reloaded during its handshake', handshake, stream => replace(stream, records()), WHOLE],
    ['is replaced by a plain module', {}, stream => replace(stream, transparentModules()[0]!), RESET],
  ])('%s', (_, more, change, outcomes) => {
    const { stream, ends, fill, finish } = connection()
    stream.push(records(more))
    fill()
    const sent = ends.map(end => end.sent)
    fill()
    expect([stream.find('records').other.full, ...ends.map(end => end.sent)]).toEqual([true, ...sent])
    change(stream)
    expect(finish()).toEqual(outcomes)
  })

  it.each([
    ['all that was written', {}, false],
    ['a reset within a record', wholeRecords, true],
    ['a reset during the handshake', handshake, true],
  ])('is closed, and the peer gets %s', (_, more, isReset) => {
    const { stream, ends, test } = connection()
    const [near, far] = ends as [End, End]
    stream.push(records(more))
    for (let i = 0; i < 100; i++) {
      near.write()
      test.settle()
    }
    near.socket.close()
    for (let i = 0; i < 1_000 && far.outcome === 'open'; i++) {
      far.read()
      test.advance(s.milliseconds(5))
    }
    expect(far.outcome).toBe(isReset ? 'ERR_CONN_RESET' : `${near.sent} bytes`)
  })

  it.each([0, 1, 2])('loses no byte in random pushes, pops and reloads, seed %i', seed => {
    const { stream, step, finish } = connection()
    const random = new Prng(100 * RUN_SEED + seed)
    for (let i = 0; i < 60; i++) {
      for (let steps = random.below(6); steps > 0; steps--) step(random.below(2) * 20_000)
      const instances = stream.instances()
      const old = instances[random.below(instances.length + 1)]?.queue
      if (old === undefined) stream.push(random.below(3) === 0 ? 'queueing' : records())
      else if (random.below(2) === 0) stream.remove(old)
      else takeOver(old, openSuccessor(old, old.info))
    }
    expect(finish()).toEqual(WHOLE)
  })
})

/** A file with all the modules, of which each reload makes a new version. */
function moduleFile(runtime: s.Runtime): () => Promise<unknown> {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-busy-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'modules.mjs')
  Object.assign(globalThis, { transparentModules })
  writeFileSync(file, `export const [${TRANSPARENT}] = globalThis.transparentModules()`)
  for (const name of TRANSPARENT) runtime.registry.unregister(name)
  const own = new OwnModules(FEATURES, runtime, null as never)
  let version = 0
  return () => {
    utimesSync(file, ++version, version)
    return own.reload(file)
  }
}

describe('random changes while data flows', () => {
  const seeds = Array.from({ length: 6 }, (_, i) => 100 * RUN_SEED + i)

  it.each(seeds)('by commands lose no byte, seed %i', async seed => {
    const { test, stream, step, during, change, finish } = connection()
    const random = new Prng(seed)
    const pick = <Value>(values: readonly Value[]): Value => values[random.below(values.length)]!
    const reload = moduleFile(test.runtime)
    await reload()
    for (let i = 0; i < 40; i++) {
      const reads = pick([0, 3_000, 20_000])
      for (let steps = random.below(6); steps > 0; steps--) step(reads)
      const module = pick(stream.modules)
      const op =
        module === undefined ? 'push' : pick(['push', 'push', 'pop', 'remove', 'configure', 'reload'])
      const result = await (op === 'reload'
        ? during(reload(), reads)
        : change({ op, module: op === 'push' ? pick(TRANSPARENT) : module }, reads))
      expect(result).toMatch(/^(done|ERR_BUSY)/)
    }
    expect(finish()).toEqual(WHOLE)
    expect(test.events.filter(({ name }) => name !== 'memory.full')).toEqual([])
  })

  it.each(seeds)('by calls deliver every byte, or give both ends an error, seed %i', seed => {
    const { stream, ends, step, finish } = connection()
    const random = new Prng(seed)
    const names = seed % 2 === 0 ? TRANSPARENT : ['queueing', 'history', 'flushing']
    for (let i = 0; i < 60 && ends[0]!.error === null; i++) {
      for (let steps = random.below(6); steps > 0; steps--) step(random.below(2) * 20_000)
      const instances = stream.instances()
      const old = instances[random.below(instances.length + 1)]?.queue
      if (old === undefined) stream.push(names[random.below(names.length)]!)
      else if (random.below(2) === 0) stream.remove(old)
      else takeOver(old, openSuccessor(old, old.info))
    }
    const outcomes = finish()
    expect(outcomes).toEqual(
      names === TRANSPARENT && outcomes[0] !== WHOLE[0] ? ['ERR_PLUMBING', 'ERR_CONN_RESET'] : WHOLE,
    )
  })
})
