/** Events of `startNetwork` and `exec`, and the warnings for values. */

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import net from 'node:net'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { type GuestNetwork, startNetwork } from '../../src/entry/gateway.ts'
import { eventually } from '../support/eventually.ts'
import { describeOutside, OTHER, PUTNEXT, SERVER } from '../support/gateway/outside.ts'

/** Evaluates each line of its input, and prints the result or the error's class. */
const CLIENT = `
import socket, sys
c = {}
def call(name, host, port):
    c[name] = socket.create_connection((host, port))
    return echo(name)
def echo(name):
    c[name].send(b'x')
    return c[name].recv(1).decode()
def own(name, host, port):
    listener = socket.create_server(('::', port), family=socket.AF_INET6, dualstack_ipv6=True)
    c[name] = socket.create_connection((host, port))
    c[name + '-server'] = listener.accept()[0]
for line in sys.stdin:
    try: print(eval(line), flush=True)
    except OSError as error: print(type(error).__name__, flush=True)
`
const RESET = 'ConnectionResetError'

describeOutside('events', ['python3'], () => {
  /** For each connection that a server got, the code of its error or `end`. */
  let ends: Promise<string>[] = []
  const serve = (socket: net.Socket): void => {
    ends.push(
      once(socket, 'end').then(
        () => 'end',
        ({ code }) => code,
      ),
    )
    socket.on('data', data => socket.write(data))
  }
  const [real, mock] = [net.createServer(serve), net.createServer(serve)]
  let network: GuestNetwork
  let ask: (code: string) => Promise<string>
  let warnings: string[] = []
  const faults = (): unknown[] =>
    network.node.links
      .get('tun0')!
      .stream.instances()
      .flatMap(({ queue: { info, state } }) =>
        info.name === 'impair' && !state.isSuspended ? [info.describe!(state)] : [],
      )
  const putnext = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(PUTNEXT[0]!, [PUTNEXT[1]!, ...args])).stderr

  beforeAll(async () => {
    await once(real.listen(7), 'listening')
    network = await startNetwork({
      name: 'events',
      hostPorts: [7],
      connect: ({ name }) => (name === 'mock.example' ? mock : 'pass'),
    })
    network.node.events.listen(({ level, text }) => level === 'warn' && warnings.push(text))
    const program = network.spawn('python3', ['-c', CLIENT])
    const lines = createInterface(program.stdout!)[Symbol.asyncIterator]()
    ask = async code => {
      program.stdin!.write(`${code}\n`)
      return (await lines.next()).value!
    }
  })
  beforeEach(() => {
    network.impair()
    ends = []
    warnings = []
  })
  afterAll(async () => {
    real.close()
    await network.close()
    expect((await network.node.close()).arenaWhole).toBe(true)
  })

  it('reset idle connections at both ends, even during a cut, and spare the others', async () => {
    const hosts = [SERVER.name, SERVER.v6, 'mock.example', 'localhost']
    for (const host of [...hosts, OTHER.v4]) expect(await ask(`call('${host}', '${host}', 7)`)).toBe('x')
    await ask("own('v4', '127.0.0.1', 81), own('v6', '::1', 82), own('spared', '127.0.0.1', 83)")
    const to = `${SERVER.name},[${SERVER.v6}]:7,mock.example,localhost:7,localhost:81-82`
    network.play(`cut ${to}`, `reset-connections ${to}`, `reset-connections ${SERVER.name}`)
    for (const name of [...hosts, 'v4', 'v4-server', 'v6', 'v6-server'])
      expect([name, await ask(`c['${name}'].recv(1)`)]).toEqual([name, RESET])
    expect(await Promise.all(ends.slice(0, 4))).toEqual(Array(4).fill('ECONNRESET'))
    expect(await ask(`echo('${OTHER.v4}'), c['spared'].send(b'y'), c['spared-server'].recv(1)`)).toBe(
      "('x', 1, b'y')",
    )
    network.play('join')
    expect(await ask(`call('again', '${SERVER.name}', 7)`)).toBe('x')
  })

  it('cut a destination for a time, and keep its connections', async () => {
    await ask(`call('a', '${SERVER.v4}', 7)`)
    network.play(`cut ${SERVER.v4}:7`)
    expect(await ask("c['a'].send(b'y'), __import__('select').select([c['a']], [], [], 0.05)[0]")).toBe(
      '(1, [])',
    )
    await ask(`call('b', '${OTHER.v4}', 7)`)
    network.play(`at 20ms: join ${SERVER.v4}:7`, `cut ${SERVER.v4} for=40ms`)
    expect(faults()).toHaveLength(2)
    expect(await ask("c['a'].recv(1)")).toBe("b'y'")
    expect(faults()).toEqual([])
  })

  it('replace the values of a destination, and bring back those from the start', async () => {
    network.impair('to=db:5432 slow-4g loss=1%')
    const before = faults()
    expect(before).toMatchObject([{ out: { rate: '750000bit', loss: '1%' }, in: { rate: '1600000bit' } }])
    network.play('impair DB:5432 delay=1s keep=yes')
    expect(faults()).toMatchObject([{ out: { rate: '750000bit', delay: '1000ms', loss: '1%' } }])
    network.play('impair db:5432 partition=true for=10ms')
    expect(faults()).toEqual([expect.objectContaining({ out: { partition: true } })])
    await eventually(faults).toEqual(before)
    network.play('clear db:5432')
    expect(faults()).toEqual([])
  })

  it('report a reset that finds only a connection which the program has closed', async () => {
    await ask(
      `call('closed', '${SERVER.v4}', 7), [one.close() for name, one in c.items() if name != 'closed']`,
    )
    network.play(`cut ${SERVER.v4}`)
    await ask("c['closed'].close()")
    network.play(`reset-connections ${SERVER.v4}`)
    expect(warnings).toEqual([expect.stringContaining('found no open connection')])
    expect(await ends[0]).toBe('ECONNRESET')
    network.play('join')
  })

  it('report what touched nothing', () => {
    network.play(
      'cut db for=0s',
      'join db',
      'reset-connections db',
      'impair burst=1mb queue=fq_codel keep=yes',
      'impair gap=2 keep=yes',
    )
    expect(warnings).toEqual([
      expect.stringMatching(/^the event "cut db for=0s": no packet matched to=db/),
      'the event "join db" found no fault with that destination',
      'the event "reset-connections db" found no open connection',
      expect.stringMatching(/ failed: impair: queue needs a rate/),
      expect.stringMatching(/ failed: impair: gap does nothing without reorder/),
    ])
  })

  it.each([
    ['reset db', /no action "reset"; known: .*reset-connections/],
    ['at 5: cut', /"5", which is not a time/],
    ['cut db for=3', /"3", which is not a time/],
    ['impair db burst=1kb', /burst does nothing without rate/],
    ['cut db web', /cut takes no "web"/],
    ['reset-connections db for=1s', /takes no "for=1s"/],
    ['impair slow4g', /needs KEY=VALUE, or one of slow-4g/],
    ['impair db slow4g', /"slow4g" is no preset/],
    ['cut http://db', /is a URL/],
  ])('refuse "%s", and then play none', (event, message) => {
    expect(() => network.play('cut', event)).toThrow(message)
    expect(faults()).toEqual([])
  })

  it('count from the start of the first program', async () => {
    const late = await startNetwork({ events: ['at 1ms: cut'] })
    const { stream } = late.node.links.get('tun0')!
    await ask("__import__('time').sleep(0.02)")
    expect(stream.modules).toEqual([])
    await late.run('true')
    await eventually(() => stream.modules).toEqual(['impair'])
    await late.close()
  })

  it('do not hold exec, which warns of them and of values without a unit', async () => {
    const args = ['--impair', 'loss=0.50', '--event', 'at 60min: impair delay=10']
    expect((await putnext('exec', ...args, '--', 'true')).split('\n')).toEqual(
      expect.arrayContaining([
        'putnext: impair: loss: 0.50 is 50%; write 50%',
        'putnext: impair: delay: 10 is 10ms; write 10ms',
        expect.stringMatching(/^putnext: the event "at 60min: impair delay=10" was not played/),
      ]),
    )
  })

  it('warn of such values also in network.impair and plumb', async () => {
    const warned = new Promise(resolve =>
      process.on('warning', ({ message }) => message.includes('0.25') && resolve(message)),
    )
    network.impair({ in: { loss: 0.25 }, rate: '1mbit' })
    expect(await warned).toBe('impair: in.loss: 0.25 is 25%; write 25%')
    expect(await putnext('plumb', 'events', 'set', 'tun0', 'impair', 'loss=0.5', 'burst=3kb')).toMatch(
      /^[^\n]*loss: 0.5 is 50%; write 50%\n$/,
    )
  })

  it('refuse a value that only modifies a missing one, as do network.impair, exec and plumb', async () => {
    const lone = 'gap does nothing without reorder'
    network.impair({ rate: '1mbit' })
    expect(() => network.impair('gap=2')).toThrow(lone)
    await expect(startNetwork({ modules: [{ impair: { gap: 2 } }] })).rejects.toThrow(lone)
    await expect(putnext('exec', '--impair', 'gap=2', '--', 'true')).rejects.toThrow(lone)
    await expect(putnext('plumb', 'events', 'set', 'tun0', 'impair', 'gap=2')).rejects.toThrow(lone)
    await expect(putnext('plumb', 'events', 'push', 'tun0', 'impair', 'gap=2')).rejects.toThrow(lone)
    expect(faults()).toMatchObject([{ out: { rate: expect.any(String) } }])
    expect(JSON.stringify(faults())).not.toContain('gap')
  })
})
