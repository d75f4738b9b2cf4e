/** `putnext rpcgen`: compiles interface files with the compiler in src/distributed/rpc/idl and writes the result. */

import { mkdirSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { analyze, type InterfaceText } from '../../../distributed/rpc/idl/analyze.ts'
import { generate } from '../../../distributed/rpc/idl/generate.ts'
import { formatProblem, locate, MAX_ERRORS, type Problem } from '../../../distributed/rpc/idl/source.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'
import { replaceFiles, writeError } from '../../../stack/host/file/write-file.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../../../tools/cli/exit-codes.ts'

export const rpcgen: CommandRun = async ({ args, out, host }) => {
  const file = args.required('FILE')
  const directory = args.string('out')
  if (args.flag('wireshark') && directory === undefined) throw new UsageError('--wireshark needs -o DIR')
  const {
    interface: found,
    problems,
    errorCount,
  } = analyze([...args.strings('with'), file].map(readInterfaceText), {
    include: (name, from) => findIncluded(name, [dirname(from), ...args.strings('include')]),
    defines: Object.fromEntries(args.strings('define').map(definition)),
    style: {
      hyper: args.string('hyper') === 'number' ? 'number' : 'bigint',
      string: args.string('strings') === 'latin1' ? 'latin1' : 'utf8',
      opaque: args.flag('views') ? 'view' : 'bytes',
    },
  })
  for (const problem of problems) {
    if (problem.severity === 'warning') out.note(formatProblem(problem))
  }
  const reported = { file, problems: problems.map(problemDocument), errors: errorCount }
  if (found === null) {
    out.report({ ...reported, files: [] })
    host.stderr.write(`${errorText(problems, errorCount)}\n`)
    return EXIT_CHECK_FAILED
  }
  if (directory === undefined) {
    const { types, programs } = found
    const own = types.filter(({ isPredeclared }) => !isPredeclared).length
    out.report(
      { ...reported, files: [] },
      `${file}: ${counted(own, 'type')}, ${counted(programs.length, 'program')}, no errors`,
    )
    return EXIT_DONE
  }
  const imports = args.string('imports') === '.js' ? '.js' : '.ts'
  const files = generate(found, {
    file: basename(file),
    imports,
    oneFile: args.flag('one-file'),
    wireshark: args.flag('wireshark'),
  })
  write(directory, files)
  const paths = [...files.keys()].map(name => join(directory, name))
  out.report({ ...reported, files: paths }, paths.join('\n'))
  return EXIT_DONE
}

/** Longer interface files are refused. */
const INTERFACE_BYTES_MAX = 16 * 1024 * 1024

/** @throws StackError as `readTextFile` does */
export function readInterfaceText(name: string): InterfaceText {
  return { name, text: readTextFile(name, { maxBytes: INTERFACE_BYTES_MAX }) }
}

function findIncluded(name: string, directories: readonly string[]): InterfaceText | null {
  for (const directory of directories) {
    try {
      return readInterfaceText(join(directory, name))
    } catch {
      // Try the next directory. An error is reported if no directory has the file.
    }
  }
  return null
}

function definition(text: string): [string, string] {
  const match = /^([A-Za-z_]\w*)(?:=(.*))?$/s.exec(text)
  if (match === null) throw new UsageError(`"${text}" defines nothing`, '-D NAME or -D NAME=TEXT')
  return [match[1]!, match[2] ?? '1']
}

function problemDocument(problem: Problem): object {
  const { severity, message, hint, span } = problem
  const { file, line, column } = locate(span)
  return { severity, file, line, column, message, hint }
}

function errorText(problems: readonly Problem[], count: number): string {
  const errors = problems.filter(({ severity }) => severity === 'error').map(formatProblem)
  const more = count > MAX_ERRORS ? `, the first ${MAX_ERRORS} are shown` : ''
  return [...errors, `${counted(count, 'error')}${more}`].join('\n')
}

function write(directory: string, files: ReadonlyMap<string, string>): void {
  try {
    mkdirSync(directory, { recursive: true })
  } catch (error) {
    throw writeError(directory, error)
  }
  replaceFiles([...files].map(([name, text]) => [join(directory, name), text]))
}
