// @module-tag long
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { showPage } from '../../../../test/support/cli/show-page.ts'
import { until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { readJournal, summarize } from '../../../lab/state/journal.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'
import type { LabReply, NowReply } from '../../timeline/api-types.ts'
import type { ConnectionsReply } from '../../timeline/connection-api-types.ts'
import type { CommandHost } from '../output.ts'
import { findOpener } from './open-browser.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }
const folder = mkdtempSync(join(tmpdir(), 'pn-view-'))
const env = { PUTNEXT_STATE_DIR: join(folder, 's') }
const lab = join(folder, 'lab.yaml')
writeFileSync(lab, 'version: 1\nname: x\nnodes: {a: , b: }\nlinks: [a -- b]\nevents: [at 1s: cut a--b]\n')
afterAll(() => rmSync(folder, { recursive: true }))

const show = (line: string) => showPage(PROGRAM, line, env)

const isCut = ({ moment }: NowReply): boolean => moment.links['a--b']!.isCut

describe('view', () => {
  it('runs a lab file, where a second view finds it, and that one outlasts the lab', async () => {
    const first = await show(`view ${lab}`)
    await until(() => summarize(readJournal(join(env.PUTNEXT_STATE_DIR, 'x/journal'))).up)
    await first.when(({ abilities }) => abilities !== null)
    const second = await show('view --present')
    await second.when(({ extent, abilities }) => abilities !== null && extent.seconds > 0)
    expect((await second.ask<LabReply>('lab')).opening.presents).toBe(true)
    const output = await first.stop()
    expect(output).toMatchObject({
      code: 0,
      stdout: `x is at http://127.0.0.1:${first.port}/ until Ctrl-C\n`,
    })
    expect(output.stderr).toContain('x is not up, so it runs in one process')
    await second.when(({ abilities }) => abilities === null)
    expect((await second.stop()).stderr).toContain('x has ended; the web UI shows what happened')
  })

  it('opens a lab that is already up on the plumbing that its file names', async () => {
    const file = join(folder, 'plumbed.yaml')
    const write = (node: string, nodes = 'a: , b: '): void =>
      writeFileSync(
        file,
        `version: 1\nname: y\nview: {plumbing: ${node}}\nnodes: {${nodes}}\nlinks: [a -- b]\n`,
      )
    const opensOn = async (word: string): Promise<string | undefined> => {
      const page = await show(`view ${word}`)
      await page.when(({ abilities }) => abilities !== null)
      await until(() => summarize(readJournal(join(env.PUTNEXT_STATE_DIR, 'y/journal'))).up)
      return (await page.ask<LabReply>('lab')).opening.plumbing
    }
    write('a')
    expect(await opensOn(file)).toBe('a')
    write('b')
    expect([await opensOn(file), await opensOn('y')]).toEqual(['b', 'a'])
    write('c', 'a: , b: , c: ')
    expect((await runLine(PROGRAM, `view ${file}`, { env })).stderr).toContain(
      'running lab y has no such node',
    )
  })

  it('plays the events of a simulation at its pace', async () => {
    const page = await show(`view ${lab} --mode sim --pace 10 --seed 9`)
    await page.when(now => isCut(now) && now.abilities?.pace === 10)
    expect((await page.ask<LabReply>('lab')).origin).toBe('virtual time, seed 9')
  })

  it.each(['inproc', 'sim'])('prints no address if the lab cannot start in mode %s', async mode => {
    const tooLong = { PUTNEXT_STATE_DIR: join(folder, 'x'.repeat(110)) }
    const output = await runLine(PROGRAM, `view ${lab} --mode ${mode}`, { env: tooLong })
    expect(output).toMatchObject({ stdout: '', stderr: expect.stringContaining('too long') })
  })

  it('opens no page after Ctrl-C', async () => {
    const output = await runLine(PROGRAM, `view ${lab}`, { env, signal: AbortSignal.abort() })
    expect(output).toMatchObject({ code: 130, stdout: '' })
  })

  it.each([
    ['view', 2, 'no lab is up'],
    ['view nothing', 1, 'is not a file, a running lab or a running node'],
    [`view ${join(folder, 'lap.yaml')}`, 1, 'there is no file'],
    [`view ${lab} --pace 2`, 2, 'with --mode sim'],
    [`lab record ${lab}`, 2, 'the file is missing'],
    [`lab record ${lab} -o ${join(folder, 'no/r.jsonl')}`, 1, 'there is no folder'],
  ])('%s says what is wrong', async (line, code, text) => {
    expect(await runLine(PROGRAM, line, { env })).toMatchObject({
      code,
      stderr: expect.stringContaining(text),
    })
  })

  it('opens a browser only for a person at a desktop', () => {
    const opener = (isTTY: boolean, env: object) =>
      findOpener({ stdout: { isTTY }, env } as CommandHost, 'linux')
    expect(opener(true, { DISPLAY: ':0' })).toBe('xdg-open')
    expect([
      opener(false, { DISPLAY: ':0' }),
      opener(true, {}),
      opener(true, { DISPLAY: ':0', SUDO_USER: 'anna' }),
    ]).toEqual([null, null, null])
  })
})

describe('lab record', () => {
  it('writes what view shows, also if the file is cut off or lacks its last line end', async () => {
    const zipped = join(folder, 'r.jsonl.gz')
    const output = await runLine(PROGRAM, `lab record ${lab} --mode sim --seconds 3 -o ${zipped} --json`, {
      env,
    })
    const text = gunzipSync(readFileSync(zipped)).toString()
    expect(JSON.parse(output.stdout).result.entries).toBe(text.split('\n').length - 2)
    const plain = join(folder, 'plain')
    writeFileSync(plain, text.slice(0, -20))
    writeFileSync(zipped, readFileSync(zipped).subarray(0, -40))
    const unended = join(folder, 'unended')
    writeFileSync(unended, text.slice(0, text.indexOf('\n', text.indexOf('"action":"cut"'))))
    for (const file of [plain, zipped, unended]) {
      const page = await show(`view ${file}`)
      await page.when(now => isCut(now) && now.abilities === null && now.load?.isLoading === false)
      expect((await page.ask<NowReply>('now')).load?.flaws).toEqual([
        expect.stringContaining('is incomplete'),
      ])
      expect((await page.stop()).stderr).not.toContain('warning')
    }
  })

  it('reports the lines that view skips, and does not take them for events that came too fast', async () => {
    const file = join(folder, 'bad.jsonl')
    await runLine(PROGRAM, `lab record ${lab} --mode sim --seconds 1.1 -o ${file}`, { env })
    writeFileSync(file, 'no entry\n{"type":"gap","node":"stranger","us":0,"count":1}\n', { flag: 'a' })
    const page = await show(`view ${file}`)
    await page.when(isCut)
    expect((await page.ask<NowReply>('now')).extent.leftOut).toBe(0)
    expect((await page.stop()).stderr).toContain('left out 2 lines')
  })

  it('writes the time series that the page exports, whose rate and round trip are those of the link', async () => {
    const [file, csv, recording] = ['flow.yaml', 'flow.csv', 'flow.jsonl'].map(name => join(folder, name))
    writeFileSync(
      file!,
      `version: 1\nname: flow\nmode: sim\nnodes: {a: , b: {services: [iperf]}}
links: [{name: dsl, endpoints: [a, b], impair: {rate: 1mbit, delay: 20ms, limit: 5}}]
events: [at 0s: iperf a b for=3s name=upload]`,
    )
    for (const path of [csv, recording])
      expect(await runLine(PROGRAM, `lab record ${file} -o ${path}`, { env })).toMatchObject({ code: 0 })
    const [header, ...rows] = readFileSync(csv!, 'utf8').trimEnd().split('\n')
    expect(header).toBe('seconds,kind,name,node,metric,value,flow')
    const valuesOf = (pattern: RegExp): number[] =>
      rows.filter(row => pattern.test(row)).map(row => Number(row.split(',')[5]))
    const median = (values: number[]): number => values.sort((a, b) => a - b)[values.length >> 1]!
    expect(median(valuesOf(/^[12].*,tcp,a:\d+->b:5201,a,bits_per_second/)) / 1e6).toBeCloseTo(0.95, 1)
    expect(median(valuesOf(/^[12].*,queue,dsl,a,bits_per_second/)) / 1e6).toBeCloseTo(1, 1)
    expect(median(valuesOf(/^[12].*,a,rtt_ms/))).toSatisfy((ms: number) => ms > 52 && ms < 115)
    const flowsOf = (kind: string) =>
      new Set(rows.filter(row => row.includes(kind)).map(row => row.split(',')[6]))
    expect([flowsOf(',tcp,'), flowsOf(',queue,')]).toEqual([new Set(['upload']), new Set([''])])
    const drops = Math.max(...valuesOf(/,dsl,a,drops/))
    expect(drops).toBeGreaterThan(0)
    expect(Math.max(...valuesOf(/,a,retransmits/))).toBe(drops)

    const page = await show(`view ${recording}`)
    await page.when(({ extent }) => extent.seconds >= Number.parseFloat(rows.at(-1)!))
    expect((await page.ask<ConnectionsReply>('connections')).connections).toMatchObject([{ flow: 'upload' }])
    const exported = await (await fetch(`http://127.0.0.1:${page.port}/api/series`)).text()
    expect(exported.trimEnd().split('\n').sort()).toEqual([header, ...rows].sort())

    const cutShort = await runLine(PROGRAM, `lab record ${file} --seconds 0.5 -o ${csv}`, { env })
    expect(cutShort).toMatchObject({ code: 1, stderr: expect.stringContaining('iperf') })
  })

  it('ends a lab that runs after its seconds', async () => {
    const output = await runLine(
      PROGRAM,
      `lab record ${lab} --seconds 0.05 -o ${join(folder, 'live.jsonl')}`,
      {
        env,
      },
    )
    expect(output).toMatchObject({ code: 0, stdout: expect.stringMatching(/^[1-9]\d* entries/) })
    expect(existsSync(join(env.PUTNEXT_STATE_DIR, 'x'))).toBe(false)
  })

  it.skipIf(!existsSync('/dev/full'))(
    titleWithSkipReason(
      'ends by itself when the disk is full',
      !existsSync('/dev/full') ? 'no /dev/full' : '',
    ),
    async () => {
      const output = await runLine(PROGRAM, `lab record ${lab} -o /dev/full`, { env })
      expect(output).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('ends early: the disk is full'),
      })
    },
  )
})
