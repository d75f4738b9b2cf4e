/** For a lab whose files are watched: whether the saved code runs, or else its mistake. */
import type { VNode } from 'preact'
import type { CodeStatus } from '../timeline/api-types.ts'
import { now } from './state.ts'

function statusText({ file, state, saves }: CodeStatus): [string, string] {
  if (state === 'starts') return ['Starting the lab with your code…', '']
  if (saves === 0) return [`Edit ${file} and save it.`, 'Each save restarts the lab with your code.']
  return [`${file} was saved.`, 'The lab has restarted with your code.']
}

export function CodeBar(): VNode | null {
  const code = now.value?.code
  if (code === undefined || code.state === 'ended') return null
  if (code.mistake === null) {
    const [head, rest] = statusText(code)
    return (
      <div class={`code ${code.state}`} role="status">
        <b>{head}</b> {rest}
        {code.change !== undefined && (
          <span class="change">
            line {code.change.line}: <code>{code.change.code}</code>
          </span>
        )}
      </div>
    )
  }
  const { place, text, hint, excerpt } = code.mistake
  const where = place ?? code.file
  const at = text.indexOf(where)
  return (
    <div class="code wrong" role="alert">
      {text.slice(0, Math.max(0, at))}
      <b>{where}</b>
      {at < 0 ? ` ${text}` : text.slice(at + where.length)}
      {excerpt.length > 0 && (
        <pre>
          {excerpt.map(({ line, code, isWrong }) => (
            <span key={line} class={isWrong ? 'here' : ''}>{`${`${line}`.padStart(4)}  ${code}`}</span>
          ))}
        </pre>
      )}
      {hint !== undefined && <p>Hint: {hint}</p>}
      <p>
        {code.state === 'stopped' && 'The lab is stopped. '}Fix the file and save it: the lab then restarts.
      </p>
    </div>
  )
}
