/** A real server that a user describes is a host like any other. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import type { Socket } from 'node:net'
import { dirname } from 'node:path'
import { text } from 'node:stream/consumers'
import { finished } from 'node:stream/promises'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { postgres, type ServerDescription, type Sim, simulate } from '../../../src/entry/simulate.ts'
import { unlessEnded } from '../../../src/lab/simulate/server/server-threads.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'

const directory = fileURLToPath(new URL('servers', import.meta.url))
const OPTIONS = { directory, record: false, realLimit: '2min' }
const PYTHON = '/usr/bin/python3'
const reason = missing('shim') || (existsSync(PYTHON) ? '' : 'there is no python3')

const notes: ServerDescription = {
  programs: [PYTHON],
  isDurable: true,
  packages: 'python3',
  port: 7000,
  socket: 'notes.sock',
  args: ({ socket }) => ['-uIS', `${directory}/notes.py`, socket],
  ready: /^listening/,
  url: host => `tcp://${host}:7000`,
  keepAlive: { idle: 60, interval: 10, count: 3 },
}

function statusOf(path: string): string {
  return unlessEnded(() => readFileSync(path, 'latin1')) ?? ''
}

async function start(sim: Sim) {
  const server = await sim.server('notes', notes)
  const app = await sim.host('app', './notes-client.mjs')
  const ask = (command: string): Promise<string> => app.run(client => client.ask(command))
  const open = (command: string): Promise<Socket> => app.run(client => client.open(command))
  return { server, app, ask, open }
}

describe.skipIf(reason)(titleWithSkipReason('a server of the user', reason), () => {
  it('keeps its data through faults, follows its clock, and leaves no folder', async () => {
    const [result] = await simulate(OPTIONS, async sim => {
      const { server, ask } = await start(sim)
      expect(server.url).toBe('tcp://notes:7000')
      expect(statSync(dirname(server.folder)).mode & 0o777).toBe(0o700)
      await sim.sleep('10s')
      await ask('note first')
      await server.crash()
      await expect(ask('note lost')).rejects.toMatchObject({ code: 'ECONNREFUSED' })
      await server.restart()
      await server.pause()
      const late = ask('note paused')
      await sim.sleep('500ms')
      await server.clock({ wall: '+1h' })
      await server.continue()
      await late
      await server.powerOff()
      await server.clock()
      await sim.sleep('1min')
      await server.restart()
      expect(await ask('note last')).toBe('first at 10\npaused at 3610\nlast at 70\n')
      expect(server.log).toEqual(['listening', 'listening', 'listening'])
      return server.folder
    })
    expect(existsSync(dirname(result!.value))).toBe(false)
  })

  it('passes half-closes, resets and back pressure, and drops dead clients', async () => {
    await simulate(OPTIONS, async sim => {
      const { server, app, open } = await start(sim)
      const upload = await open('count 5')
      await app.run(() => void upload.end(Buffer.alloc(12e6)))
      await sim.sleep('4s')
      expect(upload.writableFinished).toBe(false)
      expect(await app.run(() => text(upload))).toBe('12000000')

      const download = await open('send 120')
      await sim.sleep('5s')
      expect(server.log).not.toContain('sent')
      expect((await app.run(() => text(download))).length).toBe(12e6)

      const unread = await open('unknown')
      await app.run(() => void unread.write(Buffer.alloc(1e6)))
      await expect(app.run(() => finished(unread.resume()))).rejects.toThrow(/ECONNRESET|EPIPE/)

      const held = await open('hold')
      await sim.sleep('1s')
      await app.run(() => void held.resetAndDestroy())
      await sim.sleep('1s')
      expect(server.log).toEqual(['listening', 'sent', 'released'])

      await open('hold')
      await sim.sleep('1s')
      await app.powerOff()
      await sim.sleep('85s')
      expect(server.log).toHaveLength(3)
      await sim.sleep('5s')
      expect(server.log.slice(3)).toEqual(['released'])
    })
  })

  it('ends a process that has lost its parent', async () => {
    const [result] = await simulate(OPTIONS, async sim => {
      const { server, ask } = await start(sim)
      await ask('orphan')
      const path = `${server.log.at(-1)}/status`
      expect(statusOf(path)).toMatch(/^Name:\s+sleep/)
      return path
    })
    expect(statusOf(result!.value)).not.toMatch(/^State:\s+[^ZX\s]/m)
  })

  it('fails the test with its log if it ends by itself', async () => {
    const run = simulate(OPTIONS, async sim => (await start(sim)).ask('die').catch(() => {}))
    await expect(run).rejects.toThrow(
      /host notes: .* ended by itself \(3\)\. Its log ends:\nlistening\nout of paper/,
    )
  })

  it('closes its port with its socket while it stops, and reports its end', async () => {
    await simulate(OPTIONS, async sim => {
      const { server, ask } = await start(sim)
      const stopped = server.stop({ signal: 'SIGHUP' })
      await expect(ask('note late')).rejects.toMatchObject({ code: 'ECONNREFUSED' })
      expect([server.isRunning, (await stopped).code, sim.now]).toEqual([true, 0, 3_000])
      const [, end] = await Promise.all([server.restart(), server.stop()])
      expect(end).toEqual({ code: null, signal: 'SIGTERM', timedOut: false })
      await server.restart()
      await expect(server.stop({ signal: 'SIGUSR2' })).rejects.toThrow(/failed to stop \(4\)\. Its log ends/)
    })
  })

  it('may exit with 0 only soon after a request', async () => {
    const run = simulate(OPTIONS, async sim => {
      const { server, ask } = await start(sim)
      await ask('quit 0.5')
      await sim.sleep('1s')
      expect(server.isRunning).toBe(false)
      await server.restart()
      await ask('quit 5')
      await sim.sleep('1min')
    })
    await expect(run).rejects.toThrow(/ended by itself \(0\).*failed at 6/s)
  })

  it('fails the double run if it sends something real', async () => {
    const run = simulate(
      { ...OPTIONS, twice: true },
      async sim => void (await (await start(sim)).ask('stat')),
    )
    await expect(run).rejects.toThrow('two runs of seed 1 differ')
  })

  it.each([
    [{ programs: ['no-such-server'] }, 'there is no program no-such-server. Install python3'],
    [{ socket: '../elsewhere' }, 'socket: must be a file name'],
    [{ create: () => [{ program: '/bin/sh', args: ['-c', 'echo full; exit 4'] }] }, 'failed (4):\nfull'],
    [{ programs: ['/bin/sleep'], args: () => ['1d'] }, 'has printed no line that matches /^listening/'],
  ])('explains the description %o', async (change, message) => {
    const run = simulate(OPTIONS, sim => sim.server('notes', { ...notes, ...change }))
    await expect(run).rejects.toThrow(message)
  })
})

it.each(['listen_addresses', 'Listen_Addresses', 'data_directory'])(
  'PostgreSQL refuses the setting %s',
  key => {
    expect(() => postgres({ settings: { [key]: 'localhost' } })).toThrow(key)
  },
)
