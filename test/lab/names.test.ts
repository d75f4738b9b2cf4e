/** Services by name in namespaces: for the kernel's programs, those attached to a node, those under `putnext run`, and by a DNS server that is not ours. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { runInProcess } from '../support/cli/in-process.ts'
import { until } from '../support/until.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const tools = ['dig', 'dnsmasq', 'getent', 'unshare'].filter(name => findProgram([name]) === null)
const reason = [
  missing('shim', 'packet', 'namespaces', 'ip'),
  existsSync(CLI) ? '' : 'dist is not built',
  tools.length === 0 ? '' : `no ${tools.join(', ')}`,
]
  .filter(Boolean)
  .join(', ')

/** More than a datagram takes. */
const MANY = Array.from({ length: 100 }, (_, i) => `10.9.0.${i + 1}`)
const FOREIGN = [
  'dnsmasq --conf-file=/dev/null --pid-file= --user=root --no-resolv --no-hosts --local=/example/',
  '--host-record=www.example,10.5.0.80,fd77::80 --cname=alias.example,www.example',
  ...MANY.map(address => `--host-record=many.example,${address}`),
].join(' ')

const labOf = (folder: string): string => `version: 1
name: pnnames
ethernet: true
nodes:
  switch: { kind: switch }
  names:
    addresses: [10.5.0.1/24]
    services: { store: { directory: ${folder}/store }, names: {}, dns: { forward: [10.5.0.9] } }
  web:
    addresses: [10.5.0.2/24]
    services: { echo: true, names: { store: 10.5.0.1, announce: { greeter: 7 } } }
  program:
    addresses: [10.5.0.3/24]
    ipc: true
    dns: { servers: [10.5.0.1], search: [lan] }
  # Nobody is at the first address.
  abroad: { addresses: [10.5.0.4/24], dns: { servers: [10.5.0.99, 10.5.0.9], search: [example] } }
  kernel: { kind: linux, addresses: [10.5.0.8/24], dns: { servers: [10.5.0.1], search: [lan] } }
  foreign: { kind: linux, addresses: [10.5.0.9/24], exec: [${JSON.stringify(FOREIGN)}] }
links: [names -- switch, web -- switch, program -- switch, abroad -- switch, kernel -- switch, foreign -- switch]
`

/** Prints what a service answers that is found by name. */
const ASK = `socket.on('connect', () => socket.end('hello')).on('error', error => console.log(error.code)).pipe(process.stdout)`

describe.skipIf(reason !== '')(titleWithSkipReason('services by name, in namespaces', reason), () => {
  let state = NO_STATE
  const children: ChildProcess[] = []
  const putnext = (...words: string[]): { code: number; text: string } =>
    run('env', [`PUTNEXT_STATE_DIR=${state.path}`, process.execPath, CLI, ...words])
  const poll = (...words: string[]) => runInProcess({ PUTNEXT_STATE_DIR: state.path }, ...words)
  const listed = (text: string): Promise<void> =>
    until(async () => (await poll('name', 'list', 'pnnames/names')).stdout.includes(text), text)
  const inside = (node: string, ...words: string[]): string =>
    putnext('lab', 'exec', `pnnames/${node}`, '--', ...words).text.trim()

  beforeAll(async () => {
    state = temporaryState()
    await bringUp(FEATURES, parseLab('names.yaml', labOf(state.path)), {
      shim: shim!,
      state: state.path,
    })
    await listed('greeter/web')
  })
  afterAll(async () => {
    for (const child of children) child.kill('SIGKILL')
    await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
    state.remove()
  })

  it("the kernel's programs find a service, its port, and what a server elsewhere knows", () => {
    expect(inside('kernel', 'getent', 'hosts', 'greeter')).toMatch(/^fd[0-9a-f:]+ +greeter\.lan$/)
    expect(inside('kernel', 'getent', 'ahostsv4', 'greeter')).toMatch(/^10\.5\.0\.2 +STREAM/)
    expect(inside('kernel', 'getent', 'ahostsv4', 'alias.example')).toMatch(/^10\.5\.0\.80 +STREAM/)
    const many = inside('kernel', 'dig', '@10.5.0.1', '+short', 'many.example')
    expect(many.split('\n').sort()).toEqual([...MANY].sort())
  })

  it('dig gets records of every type, over UDP and TCP, and hears what is not there', () => {
    const dig = (words: string): string[] =>
      inside('kernel', 'dig', '@10.5.0.1', '+noall', ...words.split(' '))
        .split('\n')
        .map(line => line.replace(/\s+/g, ' '))
    const browsed = '_greeter._tcp.lan SRV _greeter._tcp.lan PTR web._greeter._tcp.lan TXT'
    const asked = `greeter.lan A greeter.lan AAAA ${browsed} 2.0.5.10.in-addr.arpa PTR`
    const answers = [
      'greeter.lan. 5 IN A 10.5.0.2',
      expect.stringMatching(/^greeter\.lan\. 5 IN AAAA fd/),
      '_greeter._tcp.lan. 5 IN SRV 0 1 7 web.greeter.lan.',
      '_greeter._tcp.lan. 5 IN PTR web._greeter._tcp.lan.',
      'web._greeter._tcp.lan. 5 IN TXT ""',
      ...['web.pnnames.', 'web.', 'web.greeter.lan.'].map(name => `2.0.5.10.in-addr.arpa. 5 IN PTR ${name}`),
    ]
    expect(dig(`+answer ${asked}`)).toEqual(answers)
    expect(dig(`+answer +tcp ${asked}`)).toEqual(answers)
    const absent = 'nobody.lan greeter.lan MX greeter.lan +edns=1 +noednsneg'
    const refused = dig(`+comments +authority ${absent}`)
    expect(refused.flatMap(line => /status: \w+| SOA /.exec(line)?.[0].trim() ?? [])).toEqual([
      'status: NXDOMAIN',
      'SOA',
      'status: NOERROR',
      'SOA',
      'status: BADVERS',
    ])
  })

  it('sockets ask a server that is not ours: by the second one, over TCP, and for what is not there', async () => {
    const abroad = new ControlClient(
      new RunningLab(FEATURES, 'pnnames', shim!, state.path).directory.socket('abroad'),
    )
    expect(await abroad.findName('www', 4)).toEqual(['10.5.0.80'])
    expect(await abroad.findName('alias.example', 0)).toEqual(['10.5.0.80', 'fd77::80'])
    expect([...(await abroad.findName('many', 4))!].sort()).toEqual([...MANY].sort())
    expect(await abroad.findName('nobody.example', 0)).toEqual([])
  })

  it('attached programs and unchanged ones connect by name', () => {
    const node = join(state.path, 'pnnames', 'program')
    const attached = `import { attach } from 'putnext/ipc'
      import { connect } from 'putnext/net'
      const client = await attach('${node}.ipc')
      const socket = connect(client, 7, 'greeter')
      socket.on('close', () => client.close())
      ${ASK}`
    expect(run(process.execPath, ['--input-type=module', '-e', attached])).toEqual({ code: 0, text: 'hello' })
    const unchanged = `const socket = require('node:net').connect(7, 'greeter'); ${ASK}`
    const words = ['run', 'pnnames/program', '--', process.execPath, '-e', unchanged]
    expect(putnext(...words)).toEqual({ code: 0, text: 'hello' })
  })

  it('a program with names of its own, as the guide has it, is found', () => {
    const guide = readFileSync(new URL('../../docs/distributed/cluster-services.md', import.meta.url), 'utf8')
    const places = {
      "Path('n2')": "Path('pnnames/program')",
      '10.77.1.2': '10.5.0.1',
      '10.77.2.2': '10.5.0.3',
    }
    let program = /^```js\n(import [^`]*new Names\([^`]*)^```/m.exec(guide)![1]!
    for (const [from, to] of Object.entries(places)) {
      expect(program).toContain(from)
      program = program.replace(from, to)
    }
    const more = `const [{ name, addresses, port }] = await names.find('web')
      console.log(name, addresses[0], port, names.isValid)
      for (const one of [web, names, store, host]) await one.close()`
    const words = [`PUTNEXT_STATE_DIR=${state.path}`, process.execPath, '--input-type=module', '-e']
    expect(run('env', [...words, program + more])).toEqual({ code: 0, text: 'n2 10.5.0.3 80 true\n' })
  })

  it('name register --check: an entry is as well as its check, and goes with the command', async () => {
    const well = join(state.path, 'well')
    writeFileSync(well, '')
    const words = ['name', 'register', 'pnnames/names', 'db', '10.5.0.9', '--at', '5432']
    const more = ['--check', `test -e ${well}`, '--every', '100ms']
    const child = spawn(process.execPath, [CLI, ...words, ...more], {
      env: { ...process.env, PUTNEXT_STATE_DIR: state.path },
      stdio: 'ignore',
    })
    children.push(child)
    await listed('db/names, healthy, 10.5.0.9 port 5432/tcp')
    rmSync(well)
    await listed('db/names, unhealthy')
    writeFileSync(well, '')
    await listed('db/names, healthy')
    const ended = once(child, 'exit')
    child.kill('SIGINT')
    await ended
    expect(putnext('name', 'find', 'pnnames/names', 'db').text).toContain('there is no service db')
  })

  it('name register ends with its lab, which ends in order', async () => {
    const words = ['name', 'register', 'pnnames/web', 'shop', '10.5.0.2', '--at', '7']
    const child = spawn(process.execPath, [CLI, ...words], {
      env: { ...process.env, PUTNEXT_STATE_DIR: state.path },
      stdio: ['ignore', 'ignore', 'pipe'],
    })
    children.push(child)
    let said = ''
    child.stderr.setEncoding('utf8').on('data', text => {
      said += text
    })
    await until(async () => (await poll('name', 'find', 'pnnames/names', 'shop')).code === 0, 'the shop')
    const ended = once(child, 'exit')
    expect(putnext('lab', 'down', 'pnnames').code).toBe(0)
    expect(await ended).toEqual([1, null])
    expect(said).toMatch(/the node at .*web\.sock has ended/)
  })
})
