/** `putnext course check`. */
import { StackError } from '../../../../stack/base/errors.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE } from '../../../../tools/cli/exit-codes.ts'
import type { Output } from '../../../../tools/cli/output.ts'
import { checkExercise } from './check-exercise.ts'
import { courseLine, folderOf } from './course-folder.ts'
import { findPart, PARTS, type PartName } from './parts.ts'
import type { StudentFolder } from './student-folder.ts'
import type { CheckVerdict } from './verdict.ts'

const TIMEOUT_MS = 20_000

interface CheckedPart {
  readonly name: PartName
  readonly file: string
  readonly passed: boolean
  readonly checks: readonly CheckVerdict[]
}

export const courseCheck: CommandRun = async invocation => {
  const { args, out } = invocation
  const folder = folderOf(args)
  const word = args.optional('PART')
  const wanted = word === undefined ? PARTS : [findPart(word)]
  const started = wanted.filter(part => folder.stateOf(part) !== 'not begun')
  if (started.length === 0) {
    const missing = word === undefined ? 'no exercise' : `no exercise ${wanted[0]}.mjs`
    throw new StackError('ERR_NOT_FOUND', `there is ${missing} in ${folder.path}`, {
      hint: `begin with "${courseLine(args, `start ${wanted[0]}`)}", or name your folder with --folder`,
    })
  }
  const parts: CheckedPart[] = []
  for (const part of started) parts.push(await checkPart(invocation, folder, part))
  out.report({ folder: folder.path, parts })
  if (parts.some(({ passed }) => !passed)) return EXIT_CHECK_FAILED
  const next = PARTS.slice(PARTS.indexOf(started.at(-1)!)).find(part => folder.stateOf(part) === 'not begun')
  if (next !== undefined) out.note(`next: ${courseLine(args, `start ${next}`)}`)
  return EXIT_DONE
}

async function checkPart(
  invocation: Invocation,
  folder: StudentFolder,
  name: PartName,
): Promise<CheckedPart> {
  const { args, out, signal, host } = invocation
  const file = folder.exercisePath(name)
  const fingerprint = folder.fingerprint(name)
  out.line(`${file}:`)
  const checks = await checkExercise(name, file, {
    timeoutMs: args.number('timeout') ?? TIMEOUT_MS,
    signal,
    onVerdict: verdict => showVerdict(out, file, verdict),
    onOutput: text => out.quiet || host.stderr.write(text),
  })
  const passed = checks.every(({ failure }) => failure === null)
  if (passed) folder.recordPass(name, fingerprint)
  out.line(`${name}: ${passed ? 'passed' : 'not passed yet'}`)
  return { name, file, passed, checks }
}

function showVerdict(out: Output, file: string, { sentence, failure }: CheckVerdict): void {
  if (failure === null) return out.line(`  ${out.style('green', 'ok  ')} ${sentence}`)
  out.line(`  ${out.style('red', 'FAIL')} ${sentence}`)
  const location = failure.line === undefined ? '' : `${file}:${failure.line}: `
  out.line(`${location}${failure.message}`.trimEnd().replace(/^/gm, '       '))
}
