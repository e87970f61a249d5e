// A view returns its screen as a list of blocks. lines.ts draws them for a terminal or a log, and
// html.ts for a page. Both escape every text, so nothing that others wrote can begin a line or
// color one.
//
// Every screen has the same shape: a `Headline` with the verdict, a `Table`, the problems, and last
// the next step. `paragraphs` puts an empty line between these parts.

import type { Detail } from '../../core/errors/errors.js'
import { Message } from '../../core/errors/errors.js'
import type { AnyCommand } from '../../core/steps/command.js'
import type { Step } from '../../core/steps/step.js'
import { stepLines } from '../../core/steps/step.js'
import { capitalize } from '../../core/text/format.js'
import type { Text, Tone } from './style.js'

/** A part of a screen. A text is one line, which a narrow terminal wraps. */
export type Block = Text | Detail | AnyCommand | Headline | Table | Facts | Marked | Hanging

/** The cells of a table's row. */
export type Row = readonly Text[]

/** A name and its value. */
export type Fact = readonly [string, Text]

/** The bold first line of a screen. A verdict has a tone, and the title of a plan has none. */
export class Headline {
  constructor(
    readonly tone: Tone | null,
    readonly text: string,
  ) {}
}

/** A table. A column whose cells are all empty or "-" is left out. */
export class Table {
  readonly head: readonly string[]
  readonly rows: readonly Row[]

  /**
   * Creates a table from the titles of its columns, and its rows.
   * @param rows may be shorter than the head
   */
  constructor(head: readonly string[], rows: readonly Row[]) {
    const filledColumns = [...head.entries()].filter(([column]) =>
      rows.some((row) => !['', '-'].includes(String(row[column] ?? ''))),
    )
    this.head = filledColumns.map(([, title]) => title)
    this.rows = rows.map((row) => filledColumns.map(([column]) => row[column] ?? '-'))
  }
}

/** Names with their values. A fact that is false, or has an empty value, is left out. */
export class Facts {
  readonly rows: readonly Fact[]

  constructor(...facts: (Fact | false)[]) {
    this.rows = facts.filter((fact): fact is Fact => fact && String(fact[1]) !== '')
  }
}

/** A line that begins with a mark, such as a problem. Its details stand below it. */
export class Marked {
  constructor(
    readonly tone: Tone,
    readonly text: Text,
    readonly details: readonly Block[] = [],
  ) {}
}

/**
 * A block with a hanging indent. Its first line begins with `lead`, such as a mark or spaces, and
 * its other lines are indented by the same width.
 */
export class Hanging {
  constructor(
    readonly lead: Text,
    readonly rest: Block,
  ) {}
}

/** Moves blocks two columns to the right. */
export function indented(blocks: readonly Block[]): Block[] {
  return blocks.map((block) => new Hanging('  ', block))
}

/** Returns a problem with its details, and with its remedy if that isn't the screen's next step. */
export function problem(tone: Tone, message: string | Message, remedy: Step | null = null): Marked {
  const { headline, details } = Message.from(message)
  const text = tone === 'warning' ? capitalizeFragment(headline) : headline
  return new Marked(tone, text, [...details, ...stepLines(remedy)])
}

/** Returns a warning for each message, and leaves out those that are false or null. */
export function warnings(...messages: (string | Message | false | null)[]): Marked[] {
  return messages.flatMap((message) => (message ? problem('warning', message) : []))
}

/**
 * Puts an empty line between the parts of a screen, and leaves out those that are false or empty.
 */
export function paragraphs(...parts: (Block | readonly Block[] | false)[]): Block[] {
  return parts
    .map((part) => [part || []].flat().filter(hasContent))
    .flatMap((blocks) => (blocks.length > 0 ? ['', ...blocks] : []))
    .slice(1)
}

function hasContent(block: Block): boolean {
  return !(block instanceof Table || block instanceof Facts) || block.rows.length > 0
}

/**
 * Gives an error's headline the capital letter that other warnings have. It knows only the usual
 * first words, because a name, such as a family's or a Region's, must keep its case.
 */
function capitalizeFragment(headline: string): string {
  return headline.replace(
    /^(the|there|this|no|only|another|you|someone|whoever|can't|couldn't) /,
    capitalize,
  )
}
