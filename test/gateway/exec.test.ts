/** `putnext exec` as an ordinary user: its start and end, its options, and the commands that work on its node. */

import { spawn } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { startNetwork } from '../../src/entry/gateway.ts'
import { moduleFault } from '../../src/stack/checks/faults.ts'
import { runLine } from '../support/cli/run-line.ts'
import { showPage } from '../support/cli/show-page.ts'
import { describeOutside, OTHER, PRIVATE, PUTNEXT, SERVER } from '../support/gateway/outside.ts'
import { until } from '../support/until.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }
const NAT = `import { definePacketModule } from 'putnext/packet'
const ECHO: number = 7
export const nat = definePacketModule({
  name: 'nat',
  open: options => ({ port: options.integer('port', 1, 99) }),
  up(packet, { port }) { if (packet.destinationPort === port) packet.setDestinationPort(ECHO) },
  down(packet, { port }) { if (packet.sourcePort === ECHO) packet.setSourcePort(port) },
})`

describeOutside('putnext exec', ['bash', 'socat'], outside => {
  const datagrams: string[] = []
  const uploads: number[] = []
  const udp = createSocket('udp6', bytes => datagrams.push(String(bytes).trim()))
  const echo = createServer(socket => socket.on('error', () => {}).pipe(socket))
  const sink = createServer(socket => socket.resume().on('end', () => uploads.push(socket.bytesRead)))
  const bash = (script: string, ...options: string[]) =>
    outside.putnext('exec', ...options, '--', 'bash', '-c', script)

  function start(...words: string[]) {
    const [program, ...args] = outside.asUser(...PUTNEXT, 'exec', ...words)
    const child = spawn(program, args, { cwd: outside.folder, detached: true })
    const started = { child, output: '', ended: once(child, 'close') }
    for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (started.output += text))
    onTestFinished(() => void child.kill('SIGKILL'))
    return started
  }

  beforeAll(async () => {
    await Promise.all([udp.bind(9), echo.listen(7), sink.listen(9)].map(one => once(one, 'listening')))
  })
  afterAll(() => {
    for (const one of [udp, echo, sink]) one.close()
  })

  it('leaves the output and the exit code to the program', async () => {
    const result = await bash('head -c 1000000 /dev/zero; echo late >&2; exit 42')
    expect({ ...result, stdout: result.stdout.length }).toEqual({ code: 42, stdout: 1e6, stderr: 'late\n' })
    expect(await outside.putnext('exec', '--', './absent')).toMatchObject({ code: 127, stdout: '' })
  })

  it.each([
    [0, 1],
    [42, 42],
  ])('if the disk of its capture is full, the exit code %i becomes %i', async (own, code) => {
    const result = await bash(`exit ${own}`, '-w', '/dev/full')
    expect(result).toMatchObject({ code, stderr: expect.stringContaining('the capture is incomplete') })
  })

  it('passes repeated signals on, and dies of the one that ends the program', async () => {
    const run = start('--', 'bash', '-c', 'trap "echo -n b" INT; echo -n a; while :; do sleep 0.02; done')
    for (const [output, signal] of [
      ['a', 'SIGINT'],
      ['ab', 'SIGINT'],
      ['abb', 'SIGTERM'],
    ] as const) {
      await until(() => run.output === output)
      run.child.kill(signal)
    }
    expect(await run.ended).toEqual([null, 'SIGTERM'])
  })

  it.each([
    ['the command', 1],
    ['its group', -1],
  ])('hides its control port from the program, and leaves no file after a SIGKILL to %s', async (_, sign) => {
    writeFileSync(`${outside.folder}/refuse.mjs`, "export const connect = () => 'refuse'")
    const script = 'echo $(ls putnext) $(dirname $SSL_CERT_FILE); exec sleep 999'
    const run = start('--name', 'killed', '--connect', './refuse.mjs', '--', 'sh', '-c', script)
    await until(() => run.output.endsWith('\n'))
    expect(run.output).toMatch(/^\S+putnext-roots-\w+\n$/)
    const files = [run.output.trim(), `${outside.folder}/putnext/killed.sock`]
    expect(files.filter(existsSync)).toEqual(files)
    process.kill(sign * run.child.pid!, 'SIGKILL')
    await until(() => !files.some(existsSync))
  })

  it.each([
    ['--impair dealy=1ms', 'unknown key "dealy"'],
    ['--impair slow', 'is no preset'],
    ['--impair to=a.example:0', 'needs a port'],
    ['--allow ./absent', 'absent'],
    ['--list-file absent/list', 'there is no folder'],
    ['--list-file .', 'it is a folder'],
    ['-w -', 'stdout belongs to the program'],
    ['--host-port 65536', 'is not a port'],
    ['--limit sockets=5', 'no such limit'],
    ['--limit names=0', '--limit names=0: '],
    ['--name ../up', 'lower-case'],
    ['--node absent', 'no node named'],
    ['--connect ./absent.mjs', 'no module file'],
    ['--module ./absent.ts', 'no module file'],
    ['--publish 7:7', 'it is taken'],
  ])('%s fails before the program starts', async (options, text) => {
    const { code, stderr } = await runLine(PROGRAM, `exec ${options} -- touch ${outside.folder}/ran`)
    expect(stderr).toContain(text)
    expect([code === 0, existsSync(`${outside.folder}/ran`)]).toEqual([false, false])
  })

  it('adds its list to a file of rules, and reports each mishap once', async () => {
    const local = createServer(socket => socket.end()).listen(5432, '127.0.0.1')
    onTestFinished(() => void local.close())
    const [file, mine] = [`${outside.folder}/rules`, '# mine\ngone.example:7 # why']
    await outside.runAsUser('touch', file)
    writeFileSync(file, mine)
    writeFileSync(`${outside.folder}/pass.mjs`, "export default () => 'pass'")
    const { stderr } = await bash(
      `socat /dev/null TCP4:gone.example:7; : </dev/tcp/${OTHER.v4}/7; : </dev/tcp/host.putnext.internal/5432`,
      ...'--list-file rules --allow ./rules --host-port 5432 --connect ./pass.mjs'.split(' '),
      ...['shpo', 'gone'].flatMap(name => ['--impair', `to=${name}.example delay=1ms`]),
    )
    expect(readFileSync(file, 'utf8')).toBe(`${mine}\nhost.putnext.internal:5432\n`)
    expect(stderr).toContain(` 1  host.putnext.internal:5432\n     1  ${OTHER.v4}:7  (refused)`)
    expect(stderr.match(/(cannot resolve|no packet) .*example/g)).toEqual([
      'cannot resolve gone.example',
      'no packet matched to=shpo.example',
    ])
  })

  it("warns of a module that saw no traffic, and a fault's port brings the loopback to it", async () => {
    writeFileSync(`${outside.folder}/nat.ts`, NAT)
    const run = (...options: string[]) =>
      bash('echo own >/dev/udp/127.0.0.1/3001', '--module', './nat.ts port=70', ...options)
    const [missed, seen] = await Promise.all([run(), run('--impair', 'to=localhost:3001')])
    expect(missed.stderr).toMatch(/^putnext: nat: saw no traffic of the program; .*to=localhost:PORT.*\n$/)
    expect(seen.stderr).toBe('')
  })

  it('does not call the link failed when a module throws', async () => {
    writeFileSync(
      `${outside.folder}/bad.ts`,
      NAT.replace('up(packet, { port }) {', "$& throw new Error('boom');"),
    )
    const { code, stderr } = await bash(
      `: </dev/tcp/${SERVER.v4}/7`,
      '--module',
      './bad.ts port=70 onFault=remove',
    )
    expect(code).toBe(1)
    expect(stderr).toContain('putnext: tun0 restarts, because module nat failed: boom')
    expect(stderr).toMatch(
      /warning: the module nat failed on tun0 at .*bad.ts:6, so tun0 is open without it: boom/,
    )
  })

  it('fails if a module has stopped the link, and reports the module', async () => {
    const stopping = ['--json', '--module', './bad.ts port=70']
    writeFileSync(
      `${outside.folder}/bad.ts`,
      NAT.replace('up(packet, { port }) {', "$& throw new Error('boom');"),
    )
    const { code, stdout } = await bash(`echo lost >/dev/udp/${SERVER.v4}/9`, ...stopping)
    expect([code, JSON.parse(stdout).result]).toMatchObject([
      1,
      { exitCode: 0, failedModules: [{ module: 'nat', reason: 'boom', isStopped: true }] },
    ])
  })

  it('startNetwork lists a failed module of the link, and its first close fails', async () => {
    const network = await startNetwork({ modules: ['null'] })
    const { stream } = network.node.links.get('tun0')!
    const warned = once(process, 'warning')
    moduleFault(stream.find('null'), new Error('boom'))
    await expect(network.close()).rejects.toThrow('so tun0 is stopped: boom')
    await network.close()
    expect(network.failedModules).toMatchObject([{ module: 'null', isStopped: true }])
    expect(await warned).toMatchObject([{ code: 'stream.module-fault' }])
  })

  it('delivers a datagram and an upload that the program sent just before its end', async () => {
    await Promise.all([
      bash(`echo plain > /dev/udp/${SERVER.v4}/9`),
      bash(`echo delayed > /dev/udp/${SERVER.v6}/9`, '--impair', 'delay=200ms'),
      bash(`head -c 500000 /dev/zero > /dev/tcp/${SERVER.v4}/9`, '--impair', 'delay=5ms rate=20mbit'),
    ])
    await until(() => datagrams.length === 2 && uploads.length === 1)
    expect([datagrams.splice(0).sort(), uploads]).toEqual([['delayed', 'plain'], [500_000]])
  })

  it('runs a server with a module, a capture and ports, and the commands for nodes work on it', async () => {
    const { folder } = outside
    writeFileSync(`${folder}/nat.ts`, NAT)
    const line = '-w all.pcapng --name app --publish 8080:8000 --host-port 7 -- socat -d -d TCP4-LISTEN:8000'
    const run = start('--module', './nat.ts port=70', ...line.split(' '), 'TCP4:host.putnext.internal:70')
    await until(() => run.output.includes('listening') || run.child.exitCode !== null)
    expect(run.output).toContain('listening')
    const client = connect(8080, '127.0.0.1')
    const talk = setInterval(() => client.write('marker'), 10)
    onTestFinished(() => clearInterval(talk))
    await once(client, 'data')
    const env = { PUTNEXT_STATE_DIR: `${folder}/putnext` }
    const ask = async (words: string) => (await runLine(PROGRAM, words, { env })).stdout
    const page = await showPage(PROGRAM, 'view app', env)
    await page.when(({ extent }) => extent.seconds > 0)
    expect(await ask('connections app --seconds 0.2')).toContain('10.0.2.100:8000')
    await ask(`capture app --count 10 -w ${folder}/some.pcapng`)
    await ask('plumb app push tun0 impair to=localhost:7 partition=true')
    await until(async () => /(in|out)-partitioned/.test(await ask('plumb app')))
    await ask('plumb app remove tun0 impair')
    await once(client, 'data')
    clearInterval(talk)
    client.on('error', () => {}).end()
    expect(await run.ended).toEqual([0, null])
    for (const file of ['all', 'some'])
      expect(readFileSync(`${folder}/${file}.pcapng`, 'latin1')).toContain('marker')
    expect(existsSync(`${folder}/putnext/app.sock`)).toBe(false)
  })

  it('the library changes the faults of open flows, by name, address, port and direction', async () => {
    const network = await startNetwork({ impair: `to=${SERVER.name} partition=true` })
    onTestFinished(() => network.close())
    const flows = [SERVER.name, OTHER.v4, OTHER.v6, PRIVATE.v4].map(
      (host, i) => `${i + 3}>/dev/udp/${host}/9`,
    )
    const script = `exec ${flows.join(' ')}; while read; do for i in 3 4 5 6; do echo $i >&$i; done; done`
    const { stdin } = network.spawn('bash', ['-c', script], { env: { PATH: process.env['PATH'] } })
    const expectArrivals = async (expected: string): Promise<void> => {
      stdin!.write('\n')
      await until(() => datagrams.includes('6') && datagrams.length >= expected.length)
      expect(datagrams.splice(0).sort().join('')).toBe(expected)
    }
    await expectArrivals('456')
    network.impair({ to: [`${OTHER.v4}:9`, `[${OTHER.v6}]:10`, '*:9/tcp'], loss: '100%' })
    await expectArrivals('356')
    network.impair(`to=${OTHER.v6} direction=out loss=100%`, 'direction=in loss=100%')
    expect(() => network.impair('loss=0', 'loss=much')).toThrow('loss')
    await expectArrivals('346')
    network.impair(`to=${OTHER.v6} delay=1ms`)
    await expectArrivals('3456')
    network.impair(`to=${SERVER.name}:7 direction=in partition=true`)
    const connected = network.run('socat', ['/dev/null', `TCP:${SERVER.v4}:7`])
    await until(() => /"in-partitioned":[1-9]/.test(JSON.stringify(network.node.plumbing())))
    network.impair()
    expect((await connected).status).toBe(0)
  })
})
