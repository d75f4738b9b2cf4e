// @module-tag long
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../test/support/cli/run-line.ts'
import { HANG_MS } from '../../../test/support/until.ts'
import { COMMANDS, GROUPS, INTERNAL_COMMANDS } from '../../entry/commands.ts'
import { FEATURES } from '../../entry/features.ts'
import { LabDirectory } from '../../lab/state/lab-directory.ts'
import { findProgram } from '../../stack/host/privilege.ts'
import { titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { completionScript, type Shell } from './completion.ts'

const folder = mkdtempSync(join(tmpdir(), 'putnext-complete-'))
afterAll(() => rmSync(folder, { recursive: true }))

const state = join(folder, 'state')
mkdirSync(join(state, 'pair'), { recursive: true })
const lab = new LabDirectory('pair', state)
const nodes = [
  { name: 'n1', kind: 'stack' },
  { name: 'host', kind: 'linux' },
]
const links = [{ name: 'wan', ends: nodes.map(({ name }) => ({ node: name, interface: 'eth0' })) }]
writeFileSync(lab.journal, '')
writeFileSync(join(lab.path, 'lab.json'), JSON.stringify({ name: 'pair', mode: 'netns', nodes, links }))
writeFileSync(join(lab.path, 'n1.sock'), '')

/** @param line - the words after `putnext`; a space at its end begins a new word */
async function answerTo(line: string): Promise<string> {
  const program = { commands: COMMANDS, groups: GROUPS, internal: INTERNAL_COMMANDS }
  const output = await runLine(program, ['complete', '--', ...line.split(' ')], {
    env: { PUTNEXT_STATE_DIR: state },
  })
  expect(output).toMatchObject({ code: 0, stderr: '' })
  return output.stdout
}

const offered = async (line: string): Promise<string[]> => (await answerTo(line)).match(/^[^\t\n]+/gm) ?? []

describe('putnext complete', () => {
  it.each([
    ['no', 'node'],
    ['help do', 'doctor'],
    ['--vers', '--version'],
    ['node s', 'status stop'],
    ['--json node s', 'status stop'],
    ['node run --rea', '--ready-fd'],
    ['ping n1 --cou', '--count'],
    ['ping ', 'n1 pair/n1'],
    ['ping -c 3 n', 'n1'],
    ['ping n1 ', 'host'],
    ['iperf pair/n1 -c ', 'host'],
    ['nc n1 host ', ''],
    ['ping -c ', ''],
    ['lab down ', 'pair'],
    ['lab exec h', 'host'],
    ['lab exec host -- -', ''],
    ['lab fault --lab ', 'pair'],
    ['exec --node n', 'n1'],
    ['lab up ', ''],
    ['lab up --mode ', 'netns inproc sim'],
    ['lab up --mode=in', '--mode=inproc'],
    ['module new hop --kind co', 'connection congestion'],
    ['lab fault par', 'partition'],
    ['lab fault down ', 'pair/wan wan'],
    ['lab fault down wan ', ''],
    ['lab fault reset w', 'wan'],
    ['lab fault down wan --from ', 'n1 host'],
    ['lab fault kill ', 'host n1 pair/host pair/n1'],
    ['lab fault --lab other kill ', ''],
    ['lab fault ping n1 h', 'host'],
    ['lab fault partition n1,h', 'n1,host'],
    ['lab fault partition n1 n', ''],
    ['lab fault heal ', ''],
    ['lab fault nonsense ', ''],
    ['capture host --at ', 'eth0'],
    ['capture n1 --at ', ''],
    ['view pa', 'pair pair/n1 :files'],
    ['lab fault impair n1--n2 --queue ', 'droptail fq_codel'],
    ['exec --impair slow-4', 'slow-4g'],
    ['plumb n1 p', 'push pop'],
    ['plumb --below hop n1 ins', 'insert'],
    ['route n1 ', 'list get add remove'],
    ['filter n1 fl', 'flush'],
    ['wg show n1 pe', 'peers persistent-keepalive'],
    ['iperf n1 -C cu', 'cubic'],
    ['sim congestion reno cu', 'cubic :files'],
    ['bench tcp bulk pa', 'pair'],
    ['completion ', 'bash zsh fish'],
    ['nothing ', ''],
    ['lab up --constructor ', ''],
  ])('"%s" offers "%s"', async (line, words) => {
    expect((await offered(line)).join(' ')).toBe(words)
  })

  it('offers every command, each with its summary', async () => {
    const firsts = await offered('')
    for (const { name, summary } of COMMANDS) {
      const [first, second] = name.split(' ')
      expect(firsts).toContain(first)
      expect(await answerTo(name)).toContain(`${second ?? first}\t${summary}\n`)
    }
  })

  it('offers a target after every fault that takes one', async () => {
    for (const action of await offered('lab fault '))
      expect((await offered(`lab fault ${action} `)).length > 0, action).toBe(action !== 'heal')
  })

  it('has values for each argument that selects an action or a scenario', async () => {
    for (const { name, arguments: all = [] } of COMMANDS)
      for (const argument of all)
        if (/^(ACTION|SCENARIO|KIND|STATE|DECISION|FIELD|PART)$/.test(argument.name))
          expect((await argument.values?.(FEATURES))?.length, `${name} ${argument.name}`).toBeGreaterThan(0)
  })
})

/** Each prints the completions of `$LINE`, one in a line. Only a terminal makes zsh complete, so zpty gives it one. */
const DRIVERS: Readonly<Record<Shell, string>> = {
  bash: `. ./script; COMP_LINE=$LINE; COMP_WORDBREAKS=\${BREAKS-=:}
    read -ra COMP_WORDS < <(sed -E "s/[ $COMP_WORDBREAKS]+/ & /g" <<< "$LINE"); [[ $LINE == *' ' ]] && COMP_WORDS+=('')
    COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _putnext; printf '%s\\n' "\${COMPREPLY[@]}"`,
  zsh: `zmodload zsh/zpty; zpty shell zsh -fi
    zpty -w shell 'autoload compinit; compinit -uD; . ./script; . ./listing'
    zpty -r shell text '*READY*'; zpty -wn shell "$LINE"$'\\t'; zpty -r shell text '*FINISHED*'; zpty -d shell; cat found`,
  fish: 'source ./script; complete -C "$LINE"',
}

/** Makes zsh write its matches to the file `found`. */
const ZSH_LISTING = `: > found
compadd() {
  local -a matches
  if (( ! \${@[(I)-[ADO]]} )); then builtin compadd -O matches "$@"; print -rl -- $matches >> found; fi
  builtin compadd "$@"
}
finish() { print FINISHED }
comppostfuncs=(finish)
print READY
`

describe.each(['bash', 'zsh', 'fish'] as const)('the script for %s', shell => {
  const reason = findProgram([shell]) === null ? `no ${shell}` : ''
  const work = join(folder, shell)
  mkdirSync(work)
  writeFileSync(join(work, 'script'), completionScript(shell))
  writeFileSync(join(work, 'listing'), ZSH_LISTING)
  writeFileSync(join(work, 'custom.mjs'), '')
  writeFileSync(join(work, 'my lab.yaml'), '')
  // A stand-in for the command, so that this test needs no build.
  writeFileSync(join(work, 'putnext'), '#!/bin/sh\nprintf "%s|" "$@" > asked; cat answer\n')
  chmodSync(join(work, 'putnext'), 0o755)

  async function completionsOf(line: string, settings: Record<string, string> = {}): Promise<string> {
    writeFileSync(join(work, 'answer'), await answerTo(line))
    const env = { PATH: `${work}:${process.env['PATH']}`, HOME: work, TERM: 'xterm', LINE: `putnext ${line}` }
    return spawnSync(shell, ['-c', DRIVERS[shell]], {
      cwd: work,
      env: { ...env, ...settings },
      encoding: 'utf8',
      timeout: HANG_MS,
    }).stdout
  }

  it.skipIf(reason !== '').each([
    ['node s', 'status stop'],
    ['lab up --mode ', 'inproc netns sim'],
    ['lab up --mode=in', shell === 'bash' ? 'inproc' : '--mode=inproc'],
    ['lab up --set a= --mode in', 'inproc'],
    ['ping n1 fd00::1 --cou', '--count'],
    ['sim congestion cu', 'cubic custom.mjs'],
    // Bash itself completes files if the function offers nothing.
    ['lab up cu', shell === 'bash' ? '' : 'custom.mjs'],
  ])(titleWithSkipReason('completes "%s"', reason), async (line, words) => {
    const stdout = await completionsOf(line)
    expect([...new Set(stdout.match(/^\S+/gm))].sort().join(' ')).toBe(words)
    expect(readFileSync(join(work, 'asked'), 'utf8')).toBe(`complete|--|${line.replaceAll(' ', '|')}|`)
  })

  if (shell === 'bash')
    it.skipIf(reason !== '')(
      titleWithSkipReason('keeps the option if the user does not split at =', reason),
      async () => {
        expect(await completionsOf('lab up --mode=in', { BREAKS: '' })).toBe('--mode=inproc\n')
      },
    )

  if (shell === 'fish')
    it.skipIf(reason !== '').each([
      ['lab up my\\ l', 'my lab.yaml'],
      ['lab up "my l', 'my lab.yaml'],
      ['curl n1 --cacert=cu', '--cacert=custom.mjs'],
    ])(titleWithSkipReason('finds the file in "%s"', reason), async (line, word) => {
      expect(await completionsOf(line)).toBe(`${word}\n`)
    })
})
