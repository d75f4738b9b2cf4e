/** Odd segments, made with scapy by a host that exists only in packets; the cases are in segment_cases_*.py. */
import { readdirSync, readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HeldMachine } from './held-machine.ts'
import { lacking, ON_KERNEL, python, TcpSite } from './site.ts'
import { listening, pause as reallyPause } from './traffic.ts'

const SCRIPT = fileURLToPath(new URL('./segments.py', import.meta.url))
const reason = lacking('scapy')
/** The cases move the clock of our stack, so what they wait for and measure does not depend on the load. Linux keeps its own time. */
const machine = reason === '' && !ON_KERNEL ? new HeldMachine() : undefined
const pause = (ms: number): Promise<void> => machine?.pause(ms) ?? reallyPause(ms)

/** @returns the microseconds that have passed, which may be fewer than were asked for */
async function pass(us: number): Promise<number> {
  if (machine !== undefined) return machine.pass(us)
  const begin = performance.now()
  await reallyPause(2)
  return Math.round((performance.now() - begin) * 1_000)
}

/** Port numbers as segments.py has them. */
const services: Readonly<Record<number, (socket: Socket, site: TcpSite) => void>> = {
  5: dial,
  7: socket => void socket.pipe(socket),
  8: () => {},
  19: socket => void socket.end(Buffer.alloc(1_000_000, 'chargen ')),
  // Ends first, and forgets the connection.
  20: socket => void socket.resume().end('bye', () => pause(300).then(() => socket.destroy())),
  // Ends without reading what came.
  21: socket => void pause(100).then(() => socket.destroy()),
}

/** Connects to where it is told, echoes what comes from there, and answers with the error's name if there is one. */
function dial(control: Socket, site: TcpSite): void {
  control.once('data', data => {
    const [host, port] = data.toString().trim().split(' ')
    const socket = site.net.connect({ host: host!, port: Number(port) })
    socket.on('error', error => control.end((error as NodeJS.ErrnoException).code ?? error.message))
    control.on('close', () => socket.destroy())
    socket.pipe(socket)
  })
}

/** Where Linux has its own way, in {@link ON_KERNEL}: its programs get urgent bytes apart. */
const LINUX_DIFFERS = ['RFC 6093: URG']

/** The cases' names, as the files have them. */
function names(): string[] {
  const files = readdirSync(import.meta.dirname).filter(name => /^segment_cases_.*\.py$/.test(name))
  const text = files.map(name => readFileSync(join(import.meta.dirname, name), 'utf8')).join('')
  return [...text.matchAll(/^@case\("(.*)"/gm)].map(([, name]) => name!)
}

describe.skipIf(reason !== '')(titleWithSkipReason('odd segments', reason), () => {
  const results = new Map<string, string | null>()
  let site: TcpSite

  beforeAll(async () => {
    // Whole packets with all their checksums, as a link would have them.
    const capture = process.env['PUTNEXT_INTEROP_CAPTURE']
    site = await TcpSite.open({
      offload: 'off',
      txqueuelen: 5_000,
      machine,
      ...(capture === undefined ? {} : { capture }),
    })
    for (const [port, handle] of Object.entries(services)) {
      const options = { allowHalfOpen: Number(port) === 8, pauseOnConnect: [8, 21].includes(Number(port)) }
      const server = site.net.createServer(options, socket =>
        handle(
          socket.on('error', () => {}),
          site,
        ),
      )
      await listening(server, '::', Number(port))
    }
    const only = process.env['PUTNEXT_INTEROP_ONLY']
    const chosen = only === undefined ? [] : [`--only=${only}`]
    const program = site.run(python, [SCRIPT, 'tun0', ...site.linkLayer(), ...chosen])
    for await (const line of createInterface(program.child.stdout!)) {
      const said = JSON.parse(line) as { name: string; wrong: string | null } | { waitUs: number }
      if ('waitUs' in said) program.write(`${await pass(said.waitUs)}\n`)
      else results.set(said.name, said.wrong)
    }
    await program.succeeds()
    if (only === undefined) expect([...results.keys()].sort()).toEqual(names().sort())
  })

  afterAll(() => site?.close())

  it.for(names())('%s', (name, { skip }) => {
    skip(ON_KERNEL && LINUX_DIFFERS.some(start => name.startsWith(start)), 'Linux differs')
    expect(results.get(name)).toBe(null)
  })

  it('nothing of it stays', ({ skip }) => {
    skip(ON_KERNEL, 'the counters are of our stack')
    expect(site.counters()['segments-in']).toBeGreaterThan(1_000)
  })
})
