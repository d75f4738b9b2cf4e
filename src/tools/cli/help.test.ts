// @module-tag long
import { describe, expect, it } from 'vitest'
import { type RunOptions, runLine, type Said } from '../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS, TOPICS } from '../../entry/commands.ts'
import { FEATURES } from '../../entry/features.ts'
import { parseArguments, resolveCommand } from './parse.ts'
import { allTopics, WAYS_TO_RUN } from './topics.ts'

const run = (line: string, options: RunOptions = {}): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS, topics: TOPICS }, line, options)

const unwrapped = (help: string): string => help.replace(/\n {4,}/g, ' ').replace(/ +/g, ' ')

/** The commands that a longer help lists, each before its summary. */
function commandsIn(help: string): string[] {
  const lines = unwrapped(help).split('\n')
  return COMMANDS.flatMap(({ name, summary }) =>
    lines.flatMap(line => (line === ` ${name} ${summary}` ? name : [])),
  )
}

describe('putnext --help', () => {
  it('fits 24 lines of 80 columns, with the prompts before and after it', async () => {
    const lines = (await run('--help')).stdout.trimEnd().split('\n')
    expect(lines.length).toBeLessThanOrEqual(22)
    expect(lines.filter(line => line.length >= 80)).toEqual([])
  })

  it('says what each main command does, and names putnext/simulate and the list of all commands', async () => {
    const { stdout } = await run('--help')
    const words = [...stdout.matchAll(/^ {2}(\w+) {3,}\w+ \S/gm)].map(([, word]) => word!)
    expect(words).toEqual(expect.arrayContaining(['lab', 'exec', 'node', 'module', 'bench', 'doctor']))
    for (const word of words) expect((await run(`${word} --help`)).code, word).toBe(0)
    expect(stdout).toContain('putnext/simulate')
    expect(stdout).toContain('putnext --help --all')
  })

  it('is what a command line without a command prints, as a usage error', async () => {
    expect(await run('')).toMatchObject({ code: 2, stdout: '', stderr: (await run('--help')).stdout })
  })

  it('each first word leads to its commands, and no command is listed twice', async () => {
    const reached: string[] = []
    for (const word of allTopics(FEATURES).flatMap(({ words }) => words)) {
      const { code, stdout } = await run(`${word} --help`)
      expect(code, word).toBe(0)
      reached.push(...(stdout.includes(`Usage: putnext ${word} `) ? [word] : commandsIn(stdout)))
    }
    expect(reached.sort()).toEqual(COMMANDS.map(({ name }) => name).sort())
  })

  it('has examples that their commands accept', async () => {
    const lines = [.../Try:.*?\n\n/s.exec((await run('--help')).stdout)![0].matchAll(/putnext ([^&\n]*\w)/g)]
    expect(lines).toHaveLength(3)
    for (const [, line] of lines) {
      const resolved = resolveCommand(line!.split(' '), COMMANDS, GROUPS)
      if (resolved.kind !== 'command') throw new Error(`"${line}" names no command`)
      expect(() => parseArguments(resolved.args, resolved.command), line).not.toThrow()
    }
  })
})

describe('putnext --help --all', () => {
  it.each(['--help --all', '--all -h', 'help --all'])('"%s" lists every command once', async line => {
    const { code, stdout } = await run(line)
    expect(code).toBe(0)
    expect(commandsIn(stdout)).toEqual(COMMANDS.map(({ name }) => name))
  })

  it('has a heading for each topic', async () => {
    const headings = (await run('--help --all')).stdout.match(/^\S.*(?=:$)/gm)
    const topics = allTopics(FEATURES).map(({ title }) => title)
    expect(headings).toEqual([WAYS_TO_RUN.title, ...topics, 'Options', 'Exit codes'])
  })

  it('says how the commands named exec and run differ, in forms that they accept', async () => {
    const help = unwrapped((await run('--help --all')).stdout)
    const names = WAYS_TO_RUN.rows.map(([form, text]) => {
      expect(help).toContain(` ${form} ${text}\n`)
      const resolved = resolveCommand(form.split(' '), COMMANDS, GROUPS)
      if (resolved.kind !== 'command') throw new Error(`"${form}" names no command`)
      parseArguments(resolved.args, resolved.command)
      return resolved.command.name
    })
    expect(names).toEqual(expect.arrayContaining(['exec', 'run', 'lab exec', 'node run', 'sim run']))
  })

  it('is no option of a group', async () => {
    expect(await run('lab --help --all')).toMatchObject({ code: 2, stdout: '' })
  })
})

describe('the width of help', () => {
  const LINES = ['--help', '--help --all', ...[...GROUPS, ...COMMANDS].map(({ name }) => `${name} --help`)]

  it.each([
    ['a pipe', {}, 80],
    ['a narrow terminal', { tty: true, columns: 60 }, 60],
    ['a very wide terminal', { tty: true, columns: 300 }, 110],
  ])('in %s, only lines to paste and single words are too long', async (_, options, width) => {
    let longest = 0
    for (const line of LINES) {
      const lines = (await run(line, options)).stdout.split('\n')
      const breakable = lines.filter(one => !/^ {2}putnext \S+ ?\S|^ {4}\S|^[ #]*\S*$/.test(one))
      expect(
        breakable.filter(one => one.length > width),
        line,
      ).toEqual([])
      longest = Math.max(longest, ...breakable.map(({ length }) => length))
    }
    expect(longest).toBe(width)
  })

  it('wrapping loses no word, and breaks no example', async () => {
    const squeezed = (text: string): string => text.replace(/\s+/g, ' ').trim()
    for (const { name, description = '', examples, options = {} } of COMMANDS) {
      const { stdout } = await run(`${name} --help`, { tty: true, columns: 40 })
      for (const text of [description, ...Object.values(options).map(({ summary }) => summary)])
        expect(squeezed(stdout), name).toContain(squeezed(text))
      for (const { command } of examples) expect(stdout).toContain(`\n  putnext ${command}\n`)
    }
  })
})
