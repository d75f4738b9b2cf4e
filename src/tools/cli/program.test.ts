// @module-tag long
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { commandPages } from '../../../test/support/cli/command-pages.ts'
import { tcpSettingsReference } from '../../../test/support/cli/reference.ts'
import { type RunOptions, runLine, type Said } from '../../../test/support/cli/run-line.ts'
import { HAS_LAYER } from '../../../test/support/layer.ts'
import { COMMANDS, GROUPS, TOPICS } from '../../entry/commands.ts'
import { LabDirectory } from '../../lab/state/lab-directory.ts'
import { StackError } from '../../stack/base/errors.ts'
import { packagePath } from '../../stack/host/package-path.ts'
import { titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import type { CommandSpec, NamesKind, OptionSpec } from './command.ts'
import { EXIT_CHECK_FAILED, EXIT_CODES, exitCodeOfError, UsageError } from './exit-codes.ts'
import { commandHelp } from './help.ts'
import { runningNames } from './names.ts'
import { parseArguments, parseDuration } from './parse.ts'
import { packageVersion } from './program.ts'

const OPTIONS: Readonly<Record<string, OptionSpec>> = {
  count: { type: 'integer', short: 'c', value: 'N', min: 1, max: 9, summary: 'how many' },
  interval: { type: 'duration', short: 'i', value: 'TIME', summary: 'how long' },
  at: { type: 'string', value: 'PLACE', summary: 'where' },
  module: { type: 'string', repeat: true, summary: 'which' },
  mode: { type: 'string', choices: ['a', 'b'], summary: 'how' },
  fast: { type: 'flag', short: 'f', summary: 'at once' },
}

const command = (
  name: string,
  run: Awaited<ReturnType<CommandSpec['load']>>,
  more: Partial<CommandSpec> = {},
): CommandSpec => ({
  name,
  summary: `does ${name}`,
  examples: [{ command: `${name} x`, text: 'an example' }],
  load: async () => run,
  ...more,
})

const TABLE = {
  commands: [
    command(
      'echo',
      async ({ args, out }) => {
        const shown = {
          where: args.required('WHERE'),
          more: args.list('MORE'),
          count: args.number('count'),
          interval: args.number('interval'),
          at: args.string('at'),
          modules: args.strings('module'),
          mode: args.string('mode'),
          fast: args.flag('fast'),
          rest: args.rest,
        }
        out.note('about to tell')
        out.report(shown, out.style('red', 'told'))
      },
      {
        arguments: [
          { name: 'WHERE', summary: 'a place' },
          { name: 'MORE', summary: 'more of it', optional: true, repeat: true },
        ],
        options: OPTIONS,
        passThrough: 'COMMAND...',
      },
    ),
    command('fail twice', async () => {
      using _ = { [Symbol.dispose]: () => expect.fail('the clean-up broke too') }
      throw new StackError('ERR_BUSY', 'it broke', { hint: 'mend it' })
    }),
    command(
      'fail with',
      async ({ args }) => {
        throw new StackError(args.required('CODE') as StackError['code'], 'it broke', { hint: 'mend it' })
      },
      { arguments: [{ name: 'CODE', summary: 'of the error' }] },
    ),
    command('run in', async () => EXIT_CHECK_FAILED, {
      arguments: [{ name: 'WHERE', summary: 'a place' }],
      passThrough: 'COMMAND...',
    }),
    command('fail check', async ({ out }) => {
      out.report({ broken: 1 }, 'broken')
      return EXIT_CHECK_FAILED
    }),
    command('fail inside', async () => {
      throw new TypeError('a slip')
    }),
    command(
      'stream',
      async ({ out }) => {
        for (let i = 0; i < 3; i++) out.record({ i }, `line ${i}`)
      },
      { streams: true },
    ),
    command(
      'wait',
      ({ signal }) => new Promise<void>(resolve => signal.addEventListener('abort', () => resolve())),
    ),
    command(
      'wait throwing',
      ({ signal }) =>
        new Promise<void>((_resolve, reject) =>
          signal.addEventListener('abort', () => reject(signal.reason)),
        ),
    ),
  ],
  groups: [{ name: 'fail', summary: 'Ways to fail.' }],
}

const run = (line: string | readonly string[], options: RunOptions = {}): Promise<Said> =>
  runLine(TABLE, line, options)
const json = (output: Said): Record<string, unknown> => JSON.parse(output.stdout) as Record<string, unknown>

describe('cli/parse', () => {
  it('reads arguments, options of every type, and what belongs to another program', async () => {
    const output = await run(
      'echo here --json -c 3 -i 500ms --at - --module a --module=b -f and there -- ls -l',
    )
    expect(json(output)).toMatchObject({
      ok: true,
      result: {
        where: 'here',
        more: ['and', 'there'],
        count: 3,
        interval: 500,
        at: '-',
        modules: ['a', 'b'],
        fast: true,
        rest: ['ls', '-l'],
      },
    })
  })

  it.each([
    ['ehco x', 'there is no command "ehco"', 'did you mean "echo"?'],
    ['fail start x', 'there is no command "fail start"', 'known: '],
    ['fail wth x', 'there is no command "fail wth"', 'did you mean "fail with"?'],
    ['echo', 'WHERE is missing', '--help'],
    ['echo x --cuont 3', 'there is no option --cuont', 'did you mean "--count"?'],
    ['echo x --constructor', 'there is no option --constructor', ''],
    ['echo x --count', '--count needs a value', 'write --count N'],
    ['echo x --at --fast', '--at needs a value', ''],
    ['echo x --count 0', '--count: 0 is out of range', 'from 1 to 9'],
    ['echo x --count 1.5', '--count: "1.5" is not a whole number', ''],
    ['echo x --count many', '--count: "many" is not a whole number', ''],
    ['echo x --interval soon', '--interval: "soon" is not a duration', ''],
    ['echo x --mode c', '--mode: "c" is none of a, b', ''],
    ['echo x --fast=yes', '--fast takes no value', ''],
    ['echo x --count 1 --count 2', '--count is given twice', ''],
    ['fail with A B', '"B" is one argument too many', ''],
    ['run in here -l', 'there is no option -l', 'write -- before COMMAND...'],
    ['run in here ls -l', '-- is missing before the program "ls"', 'putnext run in here -- ls -l'],
    ['run in here ls now', '-- is missing before the program "ls"', 'putnext run in here -- ls now'],
    ['run in here -q ls', '-- is missing before the program "ls"', 'putnext run in here -q -- ls'],
    ['run in here a=1 ls', '"a=1" is one argument too many', 'put quotes around'],
  ])('%s: exit code 2, and says how it should be', async (line, message, hint) => {
    const output = await run(line)
    expect(output.code).toBe(2)
    expect(output.stdout).toBe('')
    expect(output.stderr).toContain(message)
    expect(output.stderr).toContain(hint)
    const reported = json(await run(`${line} --json`))
    expect(reported).toMatchObject({ ok: false, exitCode: 2, error: { code: 'ERR_USAGE' } })
  })

  it('takes global options in front of the command, and a negative number as a value', () => {
    expect(parseArguments(['-q', 'x', '--at', '-5'], TABLE.commands[0]!).string('at')).toBe('-5')
    expect(() => parseArguments(['x', '--at', '-f'], TABLE.commands[0]!)).toThrow(UsageError)
  })

  it('takes a negative number as an argument, where the command has room for one', async () => {
    const command = { ...TABLE.commands[0]!, passThrough: undefined } as never
    const args = parseArguments(['-5', '-c', '3', '-0.25', 'x'], command)
    expect([args.required('WHERE'), ...args.list('MORE')]).toEqual(['-5', '-0.25', 'x'])
    expect((await run('fail with A -4')).stderr).toMatch(
      /there is no option -4\n.*write -- before an argument/,
    )
  })

  it('durations', () => {
    expect(['2', '500ms', '1.5s', '2m', '10us'].map(parseDuration)).toEqual([
      2_000, 500, 1_500, 120_000, 0.01,
    ])
    expect(parseDuration('2min')).toBe(120_000)
    expect(['1 s', '100µs'].map(parseDuration)).toEqual([1_000, 0.1])
    expect(['', 's', '-1s', '1 1s', '1w'].map(parseDuration)).toEqual([null, null, null, null, null])
  })
})

describe('cli/output', () => {
  it('data on stdout, talk on stderr, nothing but errors when quiet', async () => {
    expect(await run('echo x')).toMatchObject({ code: 0, stdout: 'told\n', stderr: 'about to tell\n' })
    expect(await run('-q echo x')).toMatchObject({ code: 0, stdout: 'told\n', stderr: '' })
    expect((await run('fail with ERR_BUSY -q')).stderr).toContain('it broke')
  })

  it('--json: one document on stdout, also for errors, also in front of the command', async () => {
    expect(json(await run('--json echo x'))).toMatchObject({
      version: 1,
      command: 'echo',
      ok: true,
      exitCode: 0,
    })
    const failed = await run('--json fail with ERR_BUSY')
    expect(failed.stdout.trimEnd().split('\n')).toHaveLength(1)
    expect(json(failed)).toEqual({
      version: 1,
      command: 'fail with',
      ok: false,
      exitCode: 1,
      error: { code: 'ERR_BUSY', message: 'it broke', hint: 'mend it' },
    })
    expect(json(await run('fail check --json'))).toMatchObject({
      ok: false,
      exitCode: 3,
      result: { broken: 1 },
    })
    expect(json(await run('fail inside --json'))).toMatchObject({
      exitCode: 1,
      error: { code: 'ERR_INTERNAL', message: 'a slip' },
    })
  })

  it('reports the first error if the clean-up after it fails too', async () => {
    expect(json(await run('fail twice --json'))).toMatchObject({
      error: { code: 'ERR_BUSY', message: 'it broke', hint: 'mend it' },
    })
  })

  it('--json of a command that streams: a document a line', async () => {
    const output = await run('stream --json')
    expect(output.stdout).toBe('{"i":0}\n{"i":1}\n{"i":2}\n')
  })

  it.each([
    [{}, true, true],
    [{}, false, false],
    [{ NO_COLOR: '1' }, true, false],
    [{ NO_COLOR: '' }, true, true],
    [{ TERM: 'dumb' }, true, false],
    [{ FORCE_COLOR: '1' }, false, true],
    [{ FORCE_COLOR: '0' }, true, false],
    [{ FORCE_COLOR: '1', NO_COLOR: '1' }, false, false],
  ])('colours with %o on a terminal (%s): %s', async (env, tty, colored) => {
    const { stdout } = await run('echo x', { env, tty })
    expect(stdout.includes('\x1b[31m')).toBe(colored)
    expect((await run('echo x --no-color', { env, tty })).stdout).toBe('told\n')
  })
})

describe('cli/exit codes', () => {
  it.each([
    ['ERR_BAD_CONFIG', 78],
    ['ERR_PERMISSION', 77],
    ['ERR_ACCESS', 77],
    ['ERR_BAD_ADDRESS', 2],
    ['ERR_NOT_FOUND', 1],
    ['ERR_SHIM_MISSING', 1],
  ])('%s ends with %i', async (code, exit) => {
    expect((await run(`fail with ${code}`)).code).toBe(exit)
  })

  it('a check that does not hold ends with 3, a slip of ours with 1', async () => {
    expect((await run('fail check')).code).toBe(3)
    expect((await run('fail inside')).code).toBe(1)
    expect(exitCodeOfError('text')).toBe(1)
  })

  it.each(['wait', 'wait throwing'])('%s: an interruption ends with 130', async line => {
    const controller = new AbortController()
    const ended = run(line, { signal: controller.signal })
    await new Promise(resolve => setImmediate(resolve))
    controller.abort(new DOMException('interrupted', 'AbortError'))
    expect((await ended).code).toBe(130)
  })

  it('help names every exit code', async () => {
    const { stdout } = await runLine({ commands: COMMANDS, groups: GROUPS, topics: TOPICS }, '--help --all')
    for (const [code, text] of EXIT_CODES) expect(stdout.replace(/\s+/g, ' ')).toContain(` ${code} ${text} `)
  })
})

describe('cli/help', () => {
  it.each([
    ['help', '--help'],
    ['help echo', 'echo --help'],
    ['--json help nothing', '--json nothing --help'],
  ])('"%s" is "%s"', async (line, same) => {
    expect(await run(line)).toEqual(await run(same))
  })

  it('of a command: examples come first; it needs no arguments', async () => {
    const output = await run('echo --help')
    expect(output.code).toBe(0)
    expect(output.stdout.indexOf('Examples:')).toBeLessThan(output.stdout.indexOf('Usage:'))
    expect(output.stdout).toContain('Usage: putnext echo [options] WHERE [MORE...] -- COMMAND...')
    expect(output.stdout).toContain('-c, --count N')
  })

  it('an example stays on one line, below its text, however long its path into the package is', () => {
    const examples = [{ command: 'run docs/a.md', text: 'the first of all examples' }]
    const here = process.cwd()
    process.chdir('/')
    try {
      expect(
        commandHelp(
          command('run', async () => {}, { examples }),
          20,
        ),
      ).toContain(`  # the first of all\n  # examples\n  putnext run ${packagePath('docs/a.md')}\n`)
    } finally {
      process.chdir(here)
    }
  })

  it('of a group, and without a command', async () => {
    expect((await run('fail --help')).stdout).toContain('fail with')
    expect(await run('fail')).toMatchObject({ code: 2, stdout: '' })
    expect(await run('')).toMatchObject({ code: 2, stdout: '' })
    expect(await run('--version')).toMatchObject({ code: 0, stdout: `${packageVersion()}\n` })
    expect(json(await run('--version --json'))).toMatchObject({ result: { version: packageVersion() } })
  })
})

describe('cli/commands', () => {
  it('names are unique, and every option with a short form has its own within a command', () => {
    expect(new Set(COMMANDS.map(({ name }) => name)).size).toBe(COMMANDS.length)
    for (const { name, options = {} } of COMMANDS) {
      const shorts = [...Object.values(options).flatMap(({ short }) => short ?? []), 'q', 'v', 'h']
      expect(new Set(shorts).size, name).toBe(shorts.length)
    }
  })

  it('one command of each group has the groupSummary', () => {
    const firsts = new Set(COMMANDS.flatMap(({ name }) => /^\S+(?= )/.exec(name) ?? []))
    expect(GROUPS.map(({ name }) => name).sort()).toEqual([...firsts].sort())
  })

  it('every example is a command line that its command takes', () => {
    for (const { name, examples } of COMMANDS)
      for (const { command: line } of examples) {
        expect(line.startsWith(`${name}`), line).toBe(true)
        const words = line
          .slice(name.length)
          .replace(/ (?:[|<>]|2>).*$/, '')
          .match(/'[^']*'|\S+/g)
          ?.map(word => word.replace(/^'(.*)'$/, '$1'))
        expect(
          () => parseArguments(words ?? [], COMMANDS.find(one => one.name === name)!),
          line,
        ).not.toThrow()
      }
  })

  it('every command loads, and nothing of it before it is run', async () => {
    for (const { load } of COMMANDS) expect(await load()).toBeTypeOf('function')
  })

  it('no text says what the manual adds by itself', () => {
    for (const page of commandPages(COMMANDS, GROUPS).values())
      expect(page).not.toContain('(may be repeated) (may be repeated)')
  })

  it.skipIf(!HAS_LAYER)(
    titleWithSkipReason(
      'the committed manual is that of the table (npx vitest run src/tools/cli -u writes it anew)',
      HAS_LAYER ? '' : 'no distributed layer',
    ),
    async () => {
      const pages = commandPages(COMMANDS, GROUPS)
      for (const [path, text] of pages)
        await expect(text).toMatchFileSnapshot(`../../../docs/reference/${path}`)
      const committed = readdirSync(packagePath('docs/reference/commands'))
      expect(committed.filter(name => !pages.has(`commands/${name}`))).toEqual([])
    },
  )

  it('the committed table of TCP settings is that of the ranges (npx vitest run src/tools/cli -u writes it anew)', async () => {
    await expect(tcpSettingsReference()).toMatchFileSnapshot('../../../docs/reference/tcp-settings.md')
  })
})

describe('cli/names', () => {
  it('offers what runs: kernel hosts for "lab exec", and names alone where no other lab has them', () => {
    const state = mkdtempSync(join(tmpdir(), 'putnext-names-'))
    const make = (lab: string, mode: string, nodes: Readonly<Record<string, string>>): void => {
      mkdirSync(join(state, lab))
      const { journal, path } = new LabDirectory(lab, state)
      writeFileSync(journal, '')
      const all = Object.entries(nodes).map(([name, kind]) => ({ name, kind }))
      writeFileSync(join(path, 'lab.json'), JSON.stringify({ name: lab, mode, nodes: all }))
      for (const { name, kind } of all) if (kind === 'stack') writeFileSync(join(path, `${name}.sock`), '')
    }
    make('home', 'netns', { router: 'stack', host: 'linux' })
    make('work', 'netns', { n1: 'stack', host: 'linux' })
    make('play', 'inproc', { n1: 'stack' })
    const offered = (kind: NamesKind): string => runningNames(kind, { PUTNEXT_STATE_DIR: state }).join(' ')
    expect(offered('lab-nodes')).toBe('home/host home/router router work/host work/n1')
    expect(offered('nodes')).toBe('home/router play/n1 router work/n1')
    expect(offered('labs')).toBe('home play work')
    rmSync(state, { recursive: true })
  })
})
