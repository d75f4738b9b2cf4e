/** Reads the table of Node's names, and asks a Node for its own. A name is written as `owner.member`. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'

export interface NameGroup {
  readonly kind: string
  readonly note: string
  readonly rows: readonly { readonly owners: string[]; readonly members: string[] }[]
}

function readGroup(text: string): NameGroup {
  const [head, ...lines] = text.replaceAll('\n  ', ' ').trim().split('\n')
  const [, kind, note] = /^\[(pure|own|virtual|refused|shared)\] (.+\.)$/.exec(head!)!
  const rows = lines.map(line => line.split(': ').map(words => words.split(' ')))
  return {
    kind: kind!,
    note: note!,
    rows: rows.map(([owners, members]) => ({ owners: owners!, members: members! })),
  }
}

export const GROUPS = readFileSync(`${import.meta.dirname}/names-of-node.txt`, 'utf8')
  .split('\n\n')
  .slice(1)
  .map(readGroup)

export const namesIn = (groups: readonly NameGroup[]): string[] =>
  groups
    .flatMap(({ rows }) => rows)
    .flatMap(({ owners, members }) => owners.flatMap(owner => members.map(member => `${owner}.${member}`)))

/** @param command - starts a Node */
export async function namesOfNode(...command: string[]): Promise<string[]> {
  const [program, ...args] = [...command, `${import.meta.dirname}/names-of-node.mjs`]
  const { stdout } = await promisify(execFile)(program!, args, { env: { PATH: process.env['PATH'] } })
  const all: Record<string, string[]> = JSON.parse(stdout)
  return Object.entries(all).flatMap(([owner, members]) => members.map(member => `${owner}.${member}`))
}

const INTRODUCTION = `# Node's names in a host

Every global, and every export of a built-in module of Node 20, 22, 24 and 26, has a class in [simulated tests](simulate.md). This page is generated from [the full table](../../test/simulate/names-of-node.txt). Modules that need a flag of Node are not covered.

| class | meaning |
| --- | --- |
| pure | has no state outside the program's own objects |
| own | each start of a host has its own state, which ends with it |
| virtual | follows the simulation's time, chance, machine or network |
| refused | fails the test, even if the program catches the error |
| shared | is real, or the same for all hosts |

The test's body keeps the runner's state, so its subscribers and hooks see all hosts.

A host that replaces or adds a member of a built-in module, as in \`http.get = …\`, changes it only for its own start.

Classes, prototypes and global objects such as \`JSON\` are the same for all hosts. So are the modules that are functions, such as \`events\`, \`stream\` and \`module\`. If one host replaces a member there, all hosts get the replacement until the run ends. It stays only if it was made through a setter or is not configurable. Hosts also share \`TZ\`, \`NODE_OPTIONS\` and \`NODE_EXTRA_CA_CERTS\`.
`

/** Lists of more members stand as "most". */
const MEMBERS_MAX = 24
const code = (word: string): string => `\`${word}\``

function cellOf({ rows }: NameGroup): string {
  const parts = rows.map(({ owners, members }) => {
    const list = members.length > MEMBERS_MAX ? 'most names' : members.map(code).join(', ')
    return owners[0] === 'globalThis' && owners.length === 1 ? list : `**${owners.join(', ')}**: ${list}`
  })
  return parts.join('<br>')
}

export function referencePage(): string {
  const section = (title: string, heading: string): string => {
    const groups = GROUPS.filter(({ kind }) => kind === title.toLowerCase())
    const rows = groups.map(group => `| ${group.note} | ${cellOf(group)} |\n`)
    return `## ${title}\n\n| ${heading} | names |\n| --- | --- |\n${rows.join('')}`
  }
  return [
    INTRODUCTION,
    section('Shared', 'consequence'),
    section('Refused', 'remedy'),
    section('Own', 'state'),
  ].join('\n')
}
