/** The cases of kinds.test.ts for the calls of `startLab`. They run as the kind's user, in kinds-api.mjs. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, it } from 'vitest'
import type { LabCapture } from '../../src/lab/owner/lab-capture.ts'
import type { StartedLab } from '../../src/lab/owner/started-lab.ts'
import type { LabMode } from '../../src/lab/topology/mode.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { readPcapng } from '../../src/stack/module/capture/pcapng-reader.ts'
import type * as stackNet from '../../src/stack/socket/net/net.ts'

/** Replaces one text by another of the same length, in the packets that a node sends. */
const SWAP = `import { definePacketModule } from 'putnext/packet'
export default definePacketModule({
  name: 'swap',
  open: options => ({ to: String(options.integer('to', 100, 999, 999)) }),
  down(packet, { to }) {
    const text: string = packet.getPayload().toString('latin1')
    if (text.includes('n=000')) packet.setPayload(Buffer.from(text.replace('n=000', 'n=' + to), 'latin1'))
  },
})`

export class LabDriver {
  readonly folder: string
  private readonly child: ChildProcess
  private readonly lines: AsyncIterator<string>
  private readonly closed: Promise<unknown>

  private constructor(child: ChildProcess, folder: string) {
    this.folder = folder
    this.child = child
    this.lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]()
    this.closed = once(child, 'close')
  }

  /** @param login - returns the arguments of nsenter for a shell command in `folder` */
  static async start(
    login: (command: string) => string[],
    folder: string,
    mode: LabMode,
  ): Promise<LabDriver> {
    writeFileSync(join(folder, 'swap.ts'), SWAP)
    const command = `exec node ${PACKAGE_ROOT}test/interop/kinds-api.mjs ${mode}`
    const driver = new LabDriver(
      spawn('nsenter', login(command), { stdio: ['pipe', 'pipe', 'inherit'] }),
      folder,
    )
    await driver.answer()
    return driver
  }

  /** @param code - travels as text, so it can use only its parameters and globals */
  run<T>(code: (lab: StartedLab, net: typeof stackNet) => Promise<T>): Promise<T> {
    this.child.stdin!.write(`${JSON.stringify(String(code))}\n`)
    return this.answer()
  }

  private async answer<T>(): Promise<T> {
    const { done, value } = await this.lines.next()
    if (done) throw new Error('the program that holds the lab has ended')
    const { result, error } = JSON.parse(value)
    if (error !== undefined) throw Object.assign(new Error(), error)
    return result
  }

  async end(): Promise<void> {
    this.child.stdin!.end()
    await this.closed
  }
}

function kernelCases(driver: () => LabDriver): void {
  it('exec: passes bytes, variables and the folder, also through /dev/stdin and /dev/stderr', async () => {
    const result = await driver().run(async lab => {
      const input = Uint8Array.from({ length: 300_000 }, (_, at) => (at * at) % 251)
      const script = 'cat /dev/stdin; echo $(hostname) $WORD $(pwd) >/dev/stderr'
      const ran = await lab.exec('h2', ['sh', '-c', script], { input, env: { WORD: 'w' }, cwd: '/usr' })
      return [Buffer.from(input).equals(ran.stdoutBytes), ran.stderr, ran.exitCode]
    })
    expect(result).toEqual([true, 'h2 w /usr\n', 0])
  })

  it('exec: rejects for a program that fails, is missing, prints too much or is stopped', async () => {
    await expect(
      driver().run(lab => lab.exec('h1', ['sh', '-c', 'echo why >&2; exit 7'])),
    ).rejects.toMatchObject({
      code: 'ERR_HOST',
      exitCode: 7,
      stderr: 'why\n',
      message: expect.stringMatching(/code 7\nwhy$/),
    })
    const outcomes = await driver().run(async lab => {
      const stop = new AbortController()
      const calls = [
        lab.exec('h1', ['sh', '-c', 'kill -KILL $$'], { reject: false }),
        lab.exec('h1', ['no-such-program'], { reject: false }),
        lab.exec('h1', ['yes'], { maxBuffer: 1_000 }),
        lab.exec('h1', ['sleep', '1000'], { timeout: 1 }),
        lab.exec('h1', ['sleep', '1000'], { signal: stop.signal }),
        lab.exec('h1', 'echo text' as never),
        lab.exec('h1', ['true'], { shell: true } as never),
      ].map(call => call.then(({ signal }) => signal).catch(error => error.code ?? error))
      await calls[0]
      stop.abort('stopped')
      return (await Promise.all(calls)).join(' ')
    })
    expect(outcomes).toBe(
      'SIGKILL ERR_NOT_FOUND ERR_NO_BUFFERS ERR_TIMED_OUT stopped ERR_BAD_ARGUMENT ERR_BAD_ARGUMENT',
    )
  })

  it('spawn: waits for its own port, reports an early end, and ends with its children', async () => {
    const result = await driver().run(async lab => {
      const script = 'setsid sleep 1000 & echo child $!; socat TCP-LISTEN:7000,fork SYSTEM:"echo hi"'
      const server = await lab.spawn('h2', ['sh', '-c', script])
      await server.waitForPort(7000)
      const child = (await server.waitForOutput(/child \d+/)).slice(6)
      const { stdout } = await lab.exec('h1', ['socat', '-u', 'TCP:h2:7000', '-'])
      const rival = await lab.spawn('h2', ['socat', 'TCP-LISTEN:7000', '-'])
      const refusal = await rival.waitForPort(7000).catch(error => error.message)
      await Promise.all([server.close(), rival.close()])
      const left = await lab.exec('h2', ['cat', `/proc/${child}/cmdline`], { reject: false })
      return [stdout, refusal, left.stdout]
    })
    expect(result).toEqual(['hi\n', expect.stringMatching(/before it listened.*already in use/s), ''])
  })

  it('spawn: close reports a failure that nobody has seen', async () => {
    const closing = driver().run(async lab => {
      const program = await lab.spawn('h2', ['sh', '-c', 'exit 3'])
      await lab.exec('h2', ['sh', '-c', `while [ -e /proc/${program.pid} ]; do sleep 0.01; done`])
      await program.close()
    })
    await expect(closing).rejects.toMatchObject({ code: 'ERR_HOST', exitCode: 3 })
  })

  it("carries a program's own TCP through a module that is pushed on its node", async () => {
    const result = await driver().run(async lab => {
      const server = await lab.spawn('b', ['socat', 'TCP4-LISTEN:81,fork', 'SYSTEM:echo n=000'])
      await server.waitForPort(81)
      const call = async () => (await lab.exec('a', ['socat', '-u', 'TCP4:b:81', '-'])).stdout
      await lab.push('b', './swap.ts', { options: { to: 456 } })
      const swapped = await call()
      await lab.pop('b')
      const plain = await call()
      await server.close()
      return [swapped, plain]
    })
    expect(result).toEqual(['n=456\n', 'n=000\n'])
  })

  it('refuses a stack on a kernel host, and gives its log', async () => {
    const result = await driver().run(async lab => {
      const calls = [lab.host('h1'), lab.push('h1', 'null'), lab.exec('h1', ['true'], { on: 'stack' })]
      const codes = await Promise.all(calls.map(call => call.catch(error => error.code)))
      return [...new Set(codes), await lab.logs('h2'), await lab.logs('h1')]
    })
    expect(result).toEqual(['ERR_NOT_SUPPORTED', 'K\ufffdln, caf\ufffd\n', ''])
  })
}

function socketCases(driver: () => LabDriver): void {
  it("carries a server, a client and this process's sockets through a pushed module", async () => {
    const result = await driver().run(async (lab, net) => {
      const answer = 'SYSTEM:echo n=000 $SOCAT_PEERADDR'
      const server = await lab.spawn('b', ['socat', 'TCP4-LISTEN:80,fork', answer], { on: 'stack' })
      await server.waitForPort(80)
      await lab.push('b', './swap.ts', { options: { to: 123 } })
      const { stdout } = await lab.exec('a', ['socat', '-u', 'TCP4:b:80', '-'], { on: 'stack' })
      await lab.pop('b')
      const host = await lab.host('a')
      let client: string | undefined
      const call = () => {
        const socket = net.connect(host, 80, '10.9.0.2', () => {
          client = socket.localAddress
        })
        return socket.setEncoding('utf8').toArray()
      }
      const plain = (await call()).join('')
      await server.close()
      const after = await call().catch(error => error.code)
      return [stdout, plain, after, client]
    })
    const client = result.pop()
    expect(result).toEqual([`n=123 ${client}\n`, `n=000 ${client}\n`, 'ECONNREFUSED'])
  })
}

/** @param ping - sends one echo request from a to b, over IPv4 */
export function apiCases(driver: () => LabDriver, mode: LabMode, ping: () => Promise<unknown>): void {
  it('applies a fault, and gives the status', async () => {
    const states = await driver().run(async lab => {
      await lab.fault('down h1--h2')
      const { links } = await lab.status()
      await lab.fault('reset')
      return links.map(({ state }) => state)
    })
    expect(states).toEqual(['up', 'up', 'down'])
  })

  it("pushes and pops a module, refuses a wrong option, and gives the node's log", async () => {
    const result = await driver().run(async lab => {
      const wrong = await lab.push('a', './swap.ts', { options: { to: 1 } }).catch(error => error.message)
      await lab.push('a', './swap.ts', { link: 'a--h1' })
      await lab.pop('a')
      return [wrong, await lab.pop('a').catch(error => error.code), await lab.logs('a')]
    })
    expect(result).toEqual([expect.stringContaining('100'), 'ERR_PLUMBING', expect.stringContaining('swap')])
  })

  if (mode === 'netns') kernelCases(driver)
  else
    it("refuses a program on the kernel, and to pop a link's impairment", async () => {
      await expect(driver().run(lab => lab.pop('h1', { link: 'h1--h2' }))).rejects.toThrow('its impairment')
      await expect(driver().run(lab => lab.exec('a', ['true']))).rejects.toMatchObject({
        code: 'ERR_NOT_SUPPORTED',
      })
    })

  if (mode !== 'sim') socketCases(driver)
  else
    it('refuses sockets', async () => {
      await expect(driver().run(lab => lab.host('a'))).rejects.toMatchObject({ code: 'ERR_NOT_SUPPORTED' })
    })

  // It comes last, because a simulation ends with its play.
  it('captures the packets that match on a stack and on a router, each once', async () => {
    const wrong = await driver().run(async lab => {
      await lab.push('a', 'null')
      const filter = 'icmp'
      const captures = [
        await lab.capture('a', { filter, file: 'a.pcapng' }),
        await lab.capture('h1', { filter }),
      ]
      Object.assign(lab, { captures })
      // It must not remove the capture.
      await lab.pop('a')
      return await lab.capture('a', { filter: 'port x y' }).catch(error => error.code)
    })
    await ping()
    const lines = await driver().run(async lab => {
      const { captures } = lab as unknown as { captures: LabCapture[] }
      const packets = await Promise.all(captures.map(capture => capture.stop()))
      return packets.map(some =>
        some.map(
          ({ link, direction, text }) =>
            `${link === 'any' ? 'no link' : direction} ${/reply/.test(text) ? 'reply' : /ICMP/.test(text) && 'request'}`,
        ),
      )
    })
    expect(lines).toEqual([
      ['out request', 'in reply'],
      ['in request', 'in reply'],
    ])
    expect(wrong).toBe('ERR_BAD_CONFIG')
    expect(readPcapng(readFileSync(join(driver().folder, 'a.pcapng'))).packets).toHaveLength(2)
  })
}
