// @module-tag long
/** Names and values come back as their users wrote them: through commands, files, `config export` and `config apply`. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { until } from '../../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { parseLab } from '../../../../entry/lab.ts'
import { parseNodeConfig } from '../../../../entry/node.ts'
import { Prng } from '../../../../stack/base/prng.ts'
import { parseImpairOptions } from '../../../../stack/module/impair/impair-options.ts'
import { starterLab } from '../../../../tools/cli/lab/lab-picture.ts'
import { parseOptions } from '../../../../tools/cli/plumb/plumb.ts'
import { valueAt } from '../../service/config/tree.ts'

const folder = mkdtempSync(join(tmpdir(), 'putnext-text-'))
const env = { PUTNEXT_STATE_DIR: folder, PUTNEXT_TICKET_DIR: 'none', PUTNEXT_CENTRE: 'c1' }
const program = { commands: COMMANDS, groups: GROUPS }
const stop = new AbortController()
let centre: Promise<unknown>

beforeAll(async () => {
  const services = { store: { directory: 'data' }, centre: { leaseMs: 600_000 } }
  const file = join(folder, 'c1.yaml')
  writeFileSync(file, JSON.stringify({ version: 1, name: 'c1', arena: { size: '8MiB' }, services }))
  centre = runLine(program, ['node', 'run', file], { env, signal: stop.signal })
  await until(async () => (await runLine(program, 'config export', { env })).code === 0)
})

afterAll(async () => {
  stop.abort()
  await centre
  rmSync(folder, { recursive: true })
})

async function run(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runLine(program, ['config', ...words], { env })
  expect(code, `${JSON.stringify(words)}: ${stderr}`).toBe(0)
  return stdout
}

const stored = async (): Promise<unknown> => JSON.parse(await run('export', '--json')).result

async function apply(text: string): Promise<void> {
  writeFileSync(join(folder, 'all.yaml'), text)
  await run('apply', join(folder, 'all.yaml'))
}

const NAMES =
  '007 1e3 0x10 0o17 22.10 80 true null x-ray x-1 prototype constructor 12345678901234567890'.split(' ')
const PIECES = [
  ...NAMES,
  ...'! & * # : - ? | > % @ ` , ] } \\ ~ . = << --- ...'.split(' '),
  ...' \n\t\r\x1b\x85\x9b\u2028\ufeffé',
  '\n\n',
  ' #',
]
/** Texts that `config set` documents as YAML. */
const IS_YAML = /^(?:\s*#.*\n)*\s*(?:[|>][+-]?\n|---\n|- |[\w.-]+:\s)|^(?:80|true|null|\s*)$/

describe("users' text", () => {
  it.each([1, 2, 3])('comes back from commands, export and apply: seed %i', async seed => {
    const random = new Prng(seed)
    const pick = (list: readonly string[]): string => list[random.below(list.length)]!
    for (let round = 0; round < 4; round++) {
      const [node, label, value, group] = [pick(NAMES), pick(NAMES), pick(NAMES), pick(NAMES)]
      const texts = Array.from({ length: 30 }, () =>
        Array.from({ length: 1 + random.below(4) }, () => pick(PIECES)).join(''),
      ).filter(text => !IS_YAML.test(text))
      const options = Object.fromEntries(
        texts.map((text, i) => [i < 3 ? pick(PIECES).replace('=', 'k') : `x-${i}`, text]),
      )
      await apply('version: 1')
      options['module'] = './a.mjs'
      await run('label', node, `${label}=${value}`)
      await run('group', group, '--select', `${label}=${value}`)
      await run(
        'set',
        `node:${node}`,
        ...Object.entries(options).map(([key, text]) => `services.own.x-a."${key}"=${text}`),
      )
      const expected = {
        version: 1,
        groups: { [group]: { select: { [label]: value } } },
        nodes: { [node]: { labels: { [label]: value }, values: { services: { own: { 'x-a': options } } } } },
      }
      expect(await stored()).toEqual(expected)
      const exported = await run('export')
      await apply(exported)
      expect(await stored(), exported).toEqual(expected)
    }
  })

  it.each<[string, string, unknown]>([
    ['forwarding', 'true', true],
    ['forwarding', 'True', true],
    ['limits.ttl', '80', 80],
    ['limits.ttl', '0x10', 16],
    ['limits.ttl', 'null', null],
    ['limits', 'ttl: 9', { ttl: 9 }],
    ['limits', '# low\nttl: 9\n', { ttl: 9 }],
    ['filter', '# web\ntable t {\n  chain a {}\n}', '# web\ntable t {\n  chain a {}\n}'],
    ['services.own.a.v', '"80"', '80'],
    ['services.own.a.v', '{x-api-key: k, tag: 1.10, n: 1.5}', { 'x-api-key': 'k', tag: '1.10', n: 1.5 }],
  ])('config set %s=%j', async (key, text, value) => {
    await apply('{version: 1, nodes: {n1: {values: {services: {own: {a: ./a.mjs}}}}}}')
    await run('set', 'n1', `${key}=${text}`)
    expect(valueAt(await stored(), ['nodes', 'n1', 'values', ...key.split('.')])).toEqual(value)
  })

  it.each([...NAMES.filter(name => name !== 'null'), 'True'])(
    '%s is a label in a hand-written file',
    async word => {
      const labels = { [word]: word }
      const written = `{${word}: ${word}}`
      const boot = `services: {boot: {directory: d, machines: {a: {mac: "02:00:00:00:00:01", labels: ${written}}}}}`
      await apply(`{version: 1, groups: {g: {select: ${written}, values: {${boot}}}}}`)
      const config = await stored()
      expect(valueAt(config, ['groups', 'g', 'select'])).toEqual(labels)
      expect(
        String(valueAt(config, `groups g values services boot machines a labels ${word}`.split(' '))),
      ).toBe(word)
      const node = parseNodeConfig(
        `{version: 1, name: n, centre: {address: 10.0.0.1, labels: ${written}}}`,
        'f',
      )
      expect(node.centre!.labels).toEqual(labels)
    },
  )

  it.each(['007', '1e3', '0x10', 'x-ray', 'prototype', 'constructor'])('%s is a node of a lab', name => {
    const { nodes, links } = parseLab(
      'f',
      `{version: 1, name: l, nodes: {${name}: {}, b: {}}, links: [{endpoints: [${name}, b]}]}`,
    )
    expect([nodes[0]!.name, links[0]!.ends[0]!.node]).toEqual([name, name])
  })

  it.each(['80', '007', 'true', 'null', 'office'])('%s is the name in the file of lab new', name => {
    expect(parseLab('f', starterLab(name)).name).toBe(name)
  })

  it('stays in the options of plumb, and impair still reads its numbers', () => {
    const words = ['a=1.10', 'b=1e3', 'c=12345678901234567890', 'd=80', 'e=true']
    expect(parseOptions(words).options).toEqual({
      a: '1.10',
      b: '1e3',
      c: '12345678901234567890',
      d: 80,
      e: true,
    })
    const { options } = parseOptions(['loss=0.10', 'rate=1e6', 'corrupt=0.0000001'])
    expect(parseImpairOptions(options).out).toMatchObject({ loss: 0.1, rate: 1e6, corrupt: 1e-7 })
  })
})

describe('every unknown key is reported', () => {
  const unknownIn = (read: () => unknown): string[] => {
    try {
      return [String(read())]
    } catch (error) {
      return [...(error as Error).message.matchAll(/unknown key "(\w+)"/g)].map(([, key]) => key!)
    }
  }

  it('in a node file', () => {
    const text =
      '{version: 1, name: n, a: 1, b: 1, links: [{name: l, driver: tun, c: 1, d: 1}], services: {e: true, files: {f: 1, g: 1}}}'
    expect(unknownIn(() => parseNodeConfig(text, 'f'))).toEqual([...'abcdefg'])
  })

  it('in a lab file', () => {
    const text = '{version: 1, name: l, a: 1, b: 1, nodes: {n: {c: 1, d: 1, services: {echo: {e: 1, f: 1}}}}}'
    expect(unknownIn(() => parseLab('f', text))).toEqual([...'abcdef'])
  })
})
