/** An old and two newer versions of iperf3 with a node, in both roles. The kernel drops and counts chosen packets. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parse } from 'valibot'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { COMMANDS, GROUPS } from '../../../src/entry/commands.ts'
import { FEATURES } from '../../../src/entry/features.ts'
import { servicesSchema } from '../../../src/node/config/services.ts'
import { ControlPort } from '../../../src/node/control/control.ts'
import { RunningServices } from '../../../src/node/running/running-services.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { runLine } from '../../support/cli/run-line.ts'
import { IPERF3_VERSIONS } from '../../support/iperf/versions.ts'
import { KERNEL4, lacking, ON_KERNEL, STACK4, STACK6, TcpSite } from '../tcp/site.ts'

interface Sum {
  readonly bytes: number
  readonly seconds: number
  readonly packets: number
  readonly lost_packets: number
  readonly lost_percent: number
}

interface Report {
  readonly error?: string
  readonly server_output_text?: string
  readonly end: Record<`sum${'' | '_sent' | '_received'}${'' | '_bidir_reverse'}`, Sum> & {
    readonly sender_tcp_congestion: string
  }
}

const LENGTH = 100
/** 200 datagrams a second. All of a test fit into a socket's buffer, so a busy machine loses none. */
const UDP = `-u -l ${LENGTH} -b 160K`
/** The numbers of the datagrams that each stream loses. */
const DROPPED = [2, 3, 7, 11]

let site: TcpSite
let directory: string
let services: RunningServices
let control: ControlPort

const nft = async (command: string): Promise<string> => (await site.run('nft', [command]).succeeds()).stdout

/** Adds a rule for the packets that enter or leave a device of the kernel. */
const rule = (hook: 'ingress' | 'egress', text: string, device = 'tun0'): Promise<string> =>
  nft(
    `table netdev t { chain ${hook}_${device} { type filter hook ${hook} device ${device} priority 0; ${text}; }; }`,
  )

async function drop(numbers: readonly number[]): Promise<void> {
  const chosen = `udp length ${LENGTH + 8} @th,128,32 { ${numbers.join()} } drop`
  await Promise.all([rule('ingress', chosen), rule('egress', chosen), rule('ingress', chosen, 'lo')])
}

/** @param slack - iperf3 reads its counters while each stream's thread may be in the middle of a datagram */
function expectCountsAgree({ packets, lost_packets: lost, bytes }: Sum, slack: number): void {
  expect(Math.abs(packets - lost - bytes / LENGTH)).toBeLessThanOrEqual(slack)
}

const putnext = (options: string) =>
  runLine({ commands: COMMANDS, groups: GROUPS }, `iperf ${control.path} -c ${KERNEL4} ${options}`)

for (const { title, program, reason: absent } of IPERF3_VERSIONS) {
  const reason = absent || (ON_KERNEL ? 'a node is wanted' : lacking('iperf3', 'nft'))
  const iperf3 = (options: string) => site.run(program, options.split(' '))

  /** A newer client notices only after each interval that it has counted enough. */
  async function itsClient(options: string, host = STACK4): Promise<Report> {
    return JSON.parse((await iperf3(`-c ${host} -J -i 0.1 ${options}`).ended).stdout)
  }

  async function withItsServer<T>(test: () => Promise<T>): Promise<T> {
    const server = iperf3('-s -1 --forceflush')
    await server.said(/Server listening/)
    const result = await test()
    await server.ended
    return result
  }

  const ourClient = (options: string): Promise<Report> =>
    withItsServer(async () => {
      const { code, stdout, stderr } = await putnext(`-J ${options}`)
      expect(code, stderr).toBe(0)
      return JSON.parse(stdout)
    })

  const roles = { 'its client': itsClient, 'our client': ourClient }
  /** Two real iperf3 meet the same expectations. */
  const pairs = {
    ...roles,
    'both real': (options: string) => withItsServer(() => itsClient(options, KERNEL4)),
  }

  describe.skipIf(reason !== '')(titleWithSkipReason(title, reason), () => {
    beforeEach(async () => {
      directory = mkdtempSync(join(tmpdir(), 'putnext-iperf3-'))
      site = await TcpSite.open()
      const node = site.side.node!
      services = new RunningServices(node)
      await services.start(parse(servicesSchema(FEATURES), { iperf: true }), directory)
      control = await ControlPort.open(node, { path: join(directory, 'n.sock') })
    })
    afterEach(async () => {
      await control?.close()
      services?.release()
      await site?.close()
      rmSync(directory, { recursive: true, force: true })
    })

    it.each(Object.entries(pairs))(
      '%s: UDP loss and totals are those of the dropped packets',
      async (_, run) => {
        await drop(DROPPED)
        for (const [options, streams] of [
          ['-k 60', 1],
          ['-R -n 6000', 1],
          ['-P 2 -k 120', 2],
          ['--bidir -k 60', 1],
        ] as const) {
          const { end } = await run(`${UDP} ${options}`)
          for (const way of options.includes('--bidir')
            ? (['', '_bidir_reverse'] as const)
            : ([''] as const)) {
            const [sum, sent, received] = [end[`sum${way}`], end[`sum_sent${way}`], end[`sum_received${way}`]]
            const lost = DROPPED.length * streams
            expect([sum.lost_packets, sent.lost_packets, received.lost_packets], options).toEqual([
              lost,
              0,
              lost,
            ])
            expect([sum.packets, sum.bytes], options).toEqual([sent.packets, sent.bytes])
            expectCountsAgree(sent, streams)
            expectCountsAgree(received, streams)
            expect(sum.lost_percent, options).toBeCloseTo((100 * lost) / sent.packets, 0)
          }
        }
      },
    )

    it.each(Object.entries(roles))('%s: what is lost in the warm-up does not count', async (_, run) => {
      await drop(DROPPED)
      const { end } = await run(`${UDP} -O 1 -t 1 --bidir`)
      for (const way of ['', '_bidir_reverse'] as const) {
        const received = end[`sum_received${way}`]
        // An old iperf3 does not say where its warm-up ended, so the other end can only estimate that.
        const isEstimate = program === 'iperf3' && way === '' && run === ourClient
        if (!isEstimate) expect(received.lost_packets).toBe(0)
        if (program !== 'iperf3') expectCountsAgree(received, 2)
      }
    })

    it.each(Object.entries(roles))('%s: the usual options of TCP', async (_, run) => {
      for (const options of [
        '-n 1M',
        '-R -n 1100000 -P 2',
        '-k 16 -l 64K',
        '-n 1M --bidir',
        '-R -n 1M -w 64K -M 1000 -N',
        '-R -n 1M -l 8K -b 100M',
      ]) {
        const { error, end } = await run(options)
        expect(error, options).toBeUndefined()
        // A threaded iperf3 that sends can report one block less than has arrived, so our client's count decides.
        const { bytes } = run === ourClient && options.startsWith('-R') ? end.sum_received : end.sum_sent
        expect(Math.max(bytes, end.sum_received_bidir_reverse?.bytes ?? 0), options).toBeGreaterThanOrEqual(
          2 ** 20,
        )
      }
      const { end, server_output_text: text } = await run('-R -n 128K -C reno --get-server-output')
      expect(end.sender_tcp_congestion).toMatch(/reno/)
      expect(text).toMatch(/Bytes .*bits\/sec .*sender/)
    })

    it.each([
      ['its client', '-R', itsClient],
      ['our client', '', ourClient],
    ])('%s: a node sends with the DSCP and at the rate that were asked for', async (_, direction, run) => {
      await rule('ingress', 'meta length > 500 ip dscp 46 counter accept; meta length > 1000 counter')
      for (const options of ['--dscp 46 -l 8K -n 64K', '-S 0xb8 -u -b 100M -l 1200 -k 50']) {
        const { sum_sent: sent } = (await run(`${options} --fq-rate 2M ${direction}`.trim())).end
        expect((sent.bytes * 8) / sent.seconds, options).toBeLessThan(2.5e6)
      }
      const [marked, others] = (await nft('list ruleset'))
        .matchAll(/packets \d+ bytes (\d+)/g)
        .map(match => Number(match[1]))
      expect(marked).toBeGreaterThan(100_000)
      expect(others).toBe(0)
    })

    it('its client shows an error for an option that a node cannot honour', async () => {
      for (const [options, error, host] of [
        ['-R -C vegas', /TCP_CONGESTION/],
        ['-w 100M', /buffer size/],
        ['-A 0,0', /not implemented/],
        ['-R --repeating-payload', /not implemented/],
        ['-R -u --dont-fragment', /not implemented/],
        ['-R -L 5', /not implemented/, STACK6],
      ] as const)
        expect((await itsClient(`-n 1K ${options}`, host)).error, options).toMatch(error)
    })

    it('our client gives no result if its server sends with another congestion control', async () => {
      const { code, stderr } = await withItsServer(() => putnext('-R -n 128K -C cubic:beta=0.8'))
      expect([code, stderr]).toEqual([
        1,
        expect.stringContaining('the sender used cubic, not cubic:beta=0.8'),
      ])
    })
  })
}
