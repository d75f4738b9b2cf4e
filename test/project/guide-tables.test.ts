// @module-tag short
/** Tables in the guides that are generated from the source. `-u` writes them anew. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { ScriptArguments } from '../../src/lab/sim/script/arguments.ts'
import { OPTION_COMMANDS } from '../../src/lab/sim/script/commands-options.ts'
import { SOCKET_COMMANDS } from '../../src/lab/sim/script/commands-socket.ts'
import { TRANSFER_COMMANDS } from '../../src/lab/sim/script/commands-transfer.ts'
import type { Deviation, DeviationKind } from '../../src/stack/base/verdict.ts'
import { judgeVerdict } from '../../src/stack/base/verdict-rules.ts'
import { IMPAIR_PRESETS } from '../../src/stack/module/impair/impair-presets.ts'
import { ROOT } from './tree.ts'

/** The table is found by its head. */
async function expectTable(guide: string, head: string[], rows: (string | number)[][]): Promise<void> {
  const path = join(ROOT, 'docs/guides', guide)
  const line = (cells: (string | number)[]): string => `| ${cells.join(' | ')} |\n`
  const text = readFileSync(path, 'utf8')
  const start = text.indexOf(line(head))
  expect(start, 'the head of the table').toBeGreaterThan(0)
  const table = [head, head.map(() => '---'), ...rows].map(line).join('')
  const whole = text.slice(0, start) + text.slice(start).replace(/^(?:\|.*\n)+/, () => table)
  await expect(whole).toMatchFileSnapshot(path)
}

const code = (name: string): string => `\`${name}\``

it('links.md has the presets', async () => {
  const rows = Object.entries(IMPAIR_PRESETS).map(([name, [downKbit, upKbit, roundTripMs]]) => [
    code(name),
    downKbit / 1_000,
    upKbit / 1_000,
    roundTripMs,
  ])
  await expectTable('links.md', ['Name', 'Download, Mbit/s', 'Upload, Mbit/s', 'Round trip, ms'], rows)
})

it('experiments.md has the kinds of deviation', async () => {
  const meanings: Record<DeviationKind, string> = {
    code: 'Your code failed.',
    skipped: 'Something was left out or replaced, such as an event or a dead node.',
    cap: 'A limit of Putnext set a result.',
    memory: 'Packet memory ran out.',
    overrun: 'A queue that no setting describes was full.',
    late: 'A link or a workload was late, or a process stood still.',
    cpu: 'The CPU set the rate.',
    network:
      'The real network [between machines](machines.md#links-between-machines) lost or delayed frames.',
  }
  const onlyInRealTime = ['late', 'cpu', 'network']
  const effect = (kind: string, measures: 'virtual' | 'real'): string => {
    const { failures } = judgeVerdict({ deviations: [{ kind } as Deviation], lateness: [] }, { measures })
    if (failures.length > 0) return 'fails'
    return measures === 'virtual' && onlyInRealTime.includes(kind) ? '' : 'warns'
  }
  const rows = Object.entries(meanings).map(([kind, meaning]) => [
    code(kind),
    meaning,
    effect(kind, 'virtual'),
    effect(kind, 'real'),
  ])
  await expectTable('experiments.md', ['Kind', 'Meaning', 'In virtual time', 'In real time'], rows)
})

/** Records the fields that a command reads, each with its values and its default. */
class RecordedArguments extends ScriptArguments {
  readonly fields = new Map<string, string>()

  override raw(name: string): undefined {
    if (!this.fields.has(name)) this.fields.set(name, code(name))
  }

  /** A write needs one field with its data. */
  override has(name: string): boolean {
    this.raw(name)
    return name === 'size'
  }

  override integer(name: string, least: number, _most: number, fallback?: number): number {
    this.fields.set(name, fallback === undefined ? code(name) : `${code(name)} (default ${fallback})`)
    return least
  }

  override string(name: string): string {
    this.raw(name)
    return ''
  }

  override choice<T extends string>(name: string, choices: readonly T[], fallback?: T): T {
    const shown = choices.map(one => (one === fallback ? `**${code(one)}**` : code(one)))
    this.fields.set(name, `${code(name)} (${shown.join(', ')})`)
    return choices[0]!
  }
}

it('scripting-tcp.md has the fields of the socket calls', async () => {
  const commands = { ...SOCKET_COMMANDS, ...TRANSFER_COMMANDS, ...OPTION_COMMANDS }
  const rows = Object.entries(commands).map(([name, command]) => {
    const args = new RecordedArguments({})
    command(args)
    return [code(name), [...args.fields.values()].join(', ') || 'none']
  })
  await expectTable('scripting-tcp.md', ['command', 'fields'], rows)
})
