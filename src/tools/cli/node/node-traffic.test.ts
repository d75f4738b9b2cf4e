// @module-tag long
/** ping, nc and capture against a node that talks to itself over its loopback. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type RunOptions, runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { HANG_S, until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { readPcapng } from '../../../stack/module/capture/pcapng-reader.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }

let directory: string
let stop: AbortController
let ended: Promise<Said>

const run = (line: string, options: RunOptions = {}): Promise<Said> =>
  runLine(PROGRAM, line, { env: { PUTNEXT_STATE_DIR: directory }, ...options })

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-traffic-'))
  const file = join(directory, 'n1.yaml')
  writeFileSync(
    file,
    'version: 1\nname: n1\narena: {size: 4MiB}\nservices: {echo: true}\nlinks: [{name: w0, driver: wire, wire: lan, addresses: [10.0.0.1/24, "fd00::1/64"]}]\n',
  )
  stop = new AbortController()
  ended = run(`node run ${file}`, { signal: stop.signal })
  await until(async () => (await run('node status n1')).code === 0, 'the node runs')
})

afterEach(async () => {
  stop.abort()
  expect((await ended).code).toBe(0)
  rmSync(directory, { recursive: true })
})

describe('cli/ping', () => {
  it('tells replies and statistics as ping(8) does', async () => {
    const output = await run(`ping n1 10.0.0.1 -c 2 -i 1ms -s 100 -W ${HANG_S}s`)
    expect(output.code).toBe(0)
    const lines = output.stdout.split('\n')
    expect(lines[0]).toBe('PING 10.0.0.1 from n1: 100 data bytes')
    expect(lines[1]).toMatch(/^108 bytes from 10\.0\.0\.1: icmp_seq=1 ttl=64 time=\d+\.\d{3} ms$/)
    expect(lines.slice(3, 6)).toEqual([
      '',
      '--- 10.0.0.1 ping statistics ---',
      '2 packets transmitted, 2 received, 0% packet loss',
    ])
    expect(lines[6]).toMatch(/^rtt min\/avg\/max\/mdev = [\d.]+\/[\d.]+\/[\d.]+\/[\d.]+ ms$/)
  })

  it('--json: the results and the statistics in one document', async () => {
    const { stdout } = await run(`ping n1 fd00::1 -c 2 -i 1ms --json -W ${HANG_S}s`)
    expect(JSON.parse(stdout)).toMatchObject({
      ok: true,
      result: { results: [{ kind: 'reply' }, { kind: 'reply' }], summary: { sent: 2, received: 2 } },
    })
  })

  it('no reply at all ends with 1, no address with 2', async () => {
    const output = await run('ping n1 10.9.9.9 -c 1')
    expect(output.code).toBe(1)
    expect(output.stdout).toContain('no route to the network: icmp_seq=1')
    expect(await run('ping n1 somewhere')).toMatchObject({ code: 2 })
  })

  it('interrupted, it still tells the statistics', async () => {
    const interrupt = new AbortController()
    const output = await run(`ping n1 10.0.0.1 -c 1000 -i 10ms -W ${HANG_S}s`, {
      signal: interrupt.signal,
      onOutput: stdout => void (stdout.includes('bytes from') && interrupt.abort()),
    })
    expect(output.code).toBe(130)
    expect(output.stdout).toContain('ping statistics')
  })
})

describe('cli/nc -u', () => {
  it('sends stdin and prints what comes back', async () => {
    const output = await run('nc -u n1 10.0.0.1 7 -w 500ms', { stdin: 'hello\n' })
    expect(output).toMatchObject({ code: 0, stdout: 'hello\n' })
    const { stdout } = await run('nc -u n1 10.0.0.1 7 -w 500ms --json', { stdin: 'hello\n' })
    expect(JSON.parse(stdout)).toMatchObject({ result: { sent: 1, received: 1 } })
  })

  it('-l: waits for datagrams until it is interrupted', async () => {
    const interrupt = new AbortController()
    const listening = run('nc -u -l n1 9000', { signal: interrupt.signal, onOutput: () => interrupt.abort() })
    await until(async () => (await run('plumb n1 --all')).stdout.includes('\nnc'), 'the listener is there')
    await run('nc -u n1 10.0.0.1 9000 -w 200ms', { stdin: 'question' })
    expect(await listening).toMatchObject({ code: 0, stdout: 'question' })
  })

  it.each([
    ['nc -u n1 10.0.0.1', 'give HOST and PORT'],
    ['nc -u n1 10.0.0.1 0', 'is not a port'],
    ['nc -u n1 10.0.0.1 99999', 'is not a port'],
    ['nc -u -l n1 10.0.0.1 7', 'only a PORT'],
  ])('%s: exit code 2', async (line, text) => {
    const output = await run(line)
    expect(output.code).toBe(2)
    expect(output.stderr).toContain(text)
  })
})

describe('cli/capture', () => {
  it.each([
    ['on a terminal', '', true],
    ['in a pipe with --text', '--text', false],
  ])('prints a line for each packet as it comes, %s', async (_, flag, tty) => {
    const interrupt = new AbortController()
    const onOutput = (text: string): void => void (text.includes('reply') && interrupt.abort())
    const capturing = run(`capture n1 --at lo --filter icmp ${flag}`, {
      tty,
      onOutput,
      signal: interrupt.signal,
    })
    await until(async () => (await run('plumb n1 show lo')).stdout.includes('capture'), 'the capture runs')
    await run(`ping n1 10.0.0.1 -c 1 -W ${HANG_S}s`)
    const { stdout, stderr } = await capturing
    expect(stdout).toMatch(/^\d\d:\d\d:\d\d\.\d{6} lo out 10.0.0.1 > 10.0.0.1 ICMP ping \d, length 64\n/)
    expect(stderr).toContain(`${stdout.split('\n').length - 1} packets recorded`)
  })

  it('writes a file, a joint and a number of packets as asked', async () => {
    const file = join(directory, 'lo.pcapng')
    const capturing = run(`capture n1 --at lo -w ${file} --count 3 --json`)
    await until(async () => (await run('plumb n1 show lo')).stdout.includes('capture'), 'the capture runs')
    await run(`ping n1 10.0.0.1 -c 3 -i 1ms -W ${HANG_S}s`)
    const output = await capturing
    expect(JSON.parse(output.stdout)).toMatchObject({
      ok: true,
      result: { file, recorded: 3, notRecorded: 0 },
    })
    expect(output.stderr).toContain('capturing to')
    expect(readPcapng(readFileSync(file)).packets).toHaveLength(3)
  })

  it('an interruption ends it in order: the file is whole', async () => {
    const file = join(directory, 'lo.pcapng')
    const interrupt = new AbortController()
    const capturing = run(`capture n1 --at lo -w ${file} --filter icmp`, { signal: interrupt.signal })
    await until(async () => (await run('plumb n1 show lo')).stdout.includes('capture'), 'the capture runs')
    await run(`ping n1 10.0.0.1 -c 1 -W ${HANG_S}s`)
    interrupt.abort()
    expect((await capturing).stderr).toMatch(/[1-9] packets? recorded/)
    const { packets, statistics } = readPcapng(readFileSync(file))
    expect(packets.length).toBeGreaterThan(0)
    expect(statistics).toHaveLength(1)
    expect((await run(`inject n1 ${file} --at lo --down`)).stderr).not.toContain('was interrupted')
    // As after a kill, the file ends between two blocks.
    const bytes = readFileSync(file)
    writeFileSync(file, bytes.subarray(0, -bytes.readUInt32LE(bytes.length - 4)))
    expect((await run(`inject n1 ${file} --at lo --down`)).stderr).toContain('its capture was interrupted')
  })

  it.each([
    ['capture n1 --text -w FILE', 2, '--text and -w cannot be combined'],
    ['capture n1 --text --json', 2, '--text and --json cannot both'],
    ['capture n1 --json', 2, 'cannot both write to stdout'],
    ['capture n1 -w FILE --at w9', 1, 'there is no link or stream "w9"'],
    ['capture n1 -w FILE --at w0/wire', 1, 'nothing goes below wire'],
    ['capture n1 -w FILE --filter colour', 78, 'capture: filter'],
    ['capture --kernel lo --at w0 -w FILE', 2, 'a kernel host has only one capture point'],
    ['capture n1 -w /dev/full', 1, 'was interrupted: cannot write /dev/full: the disk is full'],
    ['capture n1 -w /nonexistent/x', 1, 'cannot write /nonexistent/x: there is no folder /nonexistent'],
  ])('%s: exit code %i', async (line, code, text) => {
    const output = await run(line.replace('FILE', join(directory, 'x.pcapng')))
    expect(output.code).toBe(code)
    expect(output.stderr).toContain(text)
  })

  it('replaces an existing file only once it has started', async () => {
    const file = join(directory, 'old.pcapng')
    writeFileSync(file, 'old')
    expect((await run(`capture n1 -w ${file} --at w9`)).code).toBe(1)
    expect(readFileSync(file, 'utf8')).toBe('old')
    for (const at of ['', ' --at lo']) {
      writeFileSync(file, 'old')
      expect((await run(`capture n1 -w ${file} --seconds 1${at}`)).code).toBe(0)
      expect(readPcapng(readFileSync(file)).packets).toEqual([])
    }
  })

  it('does not write bytes to a terminal', async () => {
    expect((await run('capture n1 -w -', { tty: true })).stderr).toContain('cannot go to a terminal')
    expect(existsSync(join(directory, '-'))).toBe(false)
  })
})
