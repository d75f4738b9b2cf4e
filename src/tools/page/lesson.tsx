/** A part of the course, step by step. */
import { signal } from '@preact/signals'
import type { VNode } from 'preact'
import type { Lesson } from '../timeline/api-types.ts'
import { lab } from './state.ts'

export const lessonStep = signal(0)
/** True while the text leaves its room to the timeline. */
const isFolded = signal(false)

/** Moves by a number of steps. Presenters' remote controls send Page Down and Page Up. */
export function turnLesson(by: number): void {
  isFolded.value = false
  lessonStep.value = Math.max(0, Math.min((lab.lesson?.steps.length ?? 1) - 1, lessonStep.value + by))
}

/** Text between backticks is code. */
const paragraphs = (texts: readonly string[]): VNode[] =>
  texts.map(text => (
    <p key={text}>
      {text.split('`').map((piece, at) => (at % 2 === 0 ? piece : <code key={piece}>{piece}</code>))}
    </p>
  ))

export function LessonPanel({ lesson: { title, steps } }: { readonly lesson: Lesson }): VNode {
  const { heading, text, answer } = steps[lessonStep.value]!
  return (
    <section class="panel lesson" aria-label="Lesson">
      <div class="bar">
        <h2>
          {title}: {heading}
        </h2>
        <span class="group last">
          <button type="button" id="fold" onClick={() => (isFolded.value = !isFolded.value)}>
            {isFolded.value ? 'Show' : 'Hide'}
          </button>
          <button type="button" aria-disabled={lessonStep.value === 0} onClick={() => turnLesson(-1)}>
            Back
          </button>
          {lessonStep.value + 1} of {steps.length}
          <button
            type="button"
            aria-disabled={lessonStep.value === steps.length - 1}
            onClick={() => turnLesson(1)}
          >
            Next
          </button>
        </span>
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard has to scroll it */}
      <div class="text" aria-live="polite" tabIndex={0} hidden={isFolded}>
        {paragraphs(text)}
        {answer !== undefined && (
          <details key={lessonStep.value}>
            <summary>Answer</summary>
            {paragraphs(answer)}
          </details>
        )}
      </div>
    </section>
  )
}
