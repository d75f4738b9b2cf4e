// @module-tag heavy
/** The handout on the fallacies: each command prints what stands below it, and the changed labs have the figures that it names. */
import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import { mismatch, type Step, stepsOf } from '../interop/guide/text.ts'
import { runLine } from '../support/cli/run-line.ts'
import { printedSections, sectionsOf } from '../support/handouts.ts'

const SECTIONS = sectionsOf('fallacies')
/** Characters of code that fit on a line of A4, as browsers print it. */
const CODE_WIDTH = 84

/** The items of a section's list: a change of the lab, and its result. */
function changesOf(section: string): { readonly change: string; readonly see: string }[] {
  return [...section.matchAll(/^- With ((?:`[^`]*`|[^`:])*): (.*)$/gm)].map(([, change, see]) => ({
    change: change!,
    see: see!,
  }))
}

const codeIn = (text: string): string[] => [...text.matchAll(/`([^`]*)`/g)].map(([, code]) => code!)

/** Changes a lab file as somebody does who reads `loss: 0%`, or `times=50` behind `that=cost`. */
function changed(lab: string, change: string): { readonly text: string; readonly seed?: number } {
  let text = lab
  for (const code of codeIn(change)) {
    const seed = /^--seed (\d+)$/.exec(code)
    if (seed !== null) return { text, seed: Number(seed[1]) }
    if (code.startsWith('times=')) text = text.replace(/that=\w+/, `$& ${code}`)
    for (const [, name, value] of code.matchAll(/(\w+): (\w+%?)/g))
      text = text.replace(/impair: \{ (.*?) \}/g, (_, old: string) => {
        const others = old.split(', ').filter(each => !each.startsWith(`${name}:`))
        return `impair: { ${[...others, `${name}: ${value}`].join(', ')} }`
      })
  }
  return { text }
}

describe('docs/course/fallacies-handout.md', () => {
  it('has a section for each of the eight labs, under its number', () => {
    const labs = readdirSync('docs/examples/labs/fallacies')
    expect(labs).toHaveLength(8)
    expect([...SECTIONS.keys()].map(name => `${name}.yaml`)).toEqual(labs)
    for (const [name, section] of SECTIONS) expect(section).toMatch(new RegExp(`^## ${name[0]}\\. `))
  })

  it('has changes to try in each lab but the last, whose exercise is on paper', () => {
    const without = [...SECTIONS].filter(([, section]) => changesOf(section).length === 0)
    expect(without.map(([name]) => name)).toEqual(['8-homogeneous'])
  })

  it.each([...printedSections('fallacies')])('%s: no code is too wide for paper', (_, section) => {
    const code = [...section.matchAll(/^```\w+\n([\s\S]*?)^```/gm)].flatMap(([, block]) => block!.split('\n'))
    expect(code.length).toBeGreaterThan(10)
    expect(code.filter(line => line.length > CODE_WIDTH)).toEqual([])
  })

  for (const [name, section] of SECTIONS) {
    const [{ command, expected }, ...more] = stepsOf(section) as [Step, ...Step[]]

    it(`${name}: ${command}`, async () => {
      expect(more).toEqual([])
      expect(command).toBe(`putnext lab up docs/examples/labs/fallacies/${name}.yaml`)
      const { code, stdout, stderr } = await runLine({ commands: COMMANDS, groups: GROUPS }, command.slice(8))
      const said = (stderr + stdout).trimEnd().split('\n')
      expect(mismatch(said, expected), said.join('\n')).toBe('')
      expect(code).toBe(0)
    })

    it.each(changesOf(section))(`${name}: $change`, async ({ change, see }) => {
      const file = command.split(' ').at(-1)!
      const { text, ...options } = changed(readFileSync(file, 'utf8'), change)
      const said: string[] = []
      await simulateLab(FEATURES, parseLab(file, text, options), { say: line => said.push(line) })
      const figures = see.replace(/`[^`]*`/g, '').match(/\d[\d,]*(?:\.\d+)?/g) ?? []
      const story = said.join('\n')
      for (const figure of figures) expect(story).toMatch(new RegExp(`\\b${figure.replaceAll(',', '')}\\b`))
    })
  }
})
