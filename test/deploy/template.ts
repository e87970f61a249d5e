// Reads the templates of deploy/, with as much of CloudFormation and IAM as they use.
import { readFileSync } from 'node:fs'
import { parseDocument, visit } from 'yaml'
import { projectPath } from '../helpers/project.js'

/** A statement of an IAM policy. */
export interface Statement {
  readonly Sid?: string
  readonly Effect: 'Allow' | 'Deny'
  readonly Action?: string | string[]
  readonly NotAction?: string
  readonly Resource: string | string[]
  readonly Condition?: object
}

/** What IAM decides on, such as `sns:Publish` and a topic's ARN. */
export interface Access {
  readonly action: string
  readonly resource: string
}

/** Returns the text of a file in deploy/. */
export function readDeployFile(name: string): string {
  return readFileSync(projectPath('deploy', name), 'utf8')
}

/** Parses a template for us-east-1. Every `!If` is true, and a name without a value stays as it is. */
export function readTemplate(name: string, given: Record<string, string> = {}) {
  const values = new Map(
    Object.entries({ 'AWS::Partition': 'aws', 'AWS::Region': 'us-east-1', ...given }),
  )
  function lookUp(key: string): string {
    return values.get(key) ?? key
  }
  const document = parseDocument(readDeployFile(name))
  visit(document, {
    Seq: (_, node) => (node.tag === '!If' ? document.createNode(node.items[1]) : undefined),
    Scalar(_, node) {
      const text = String(node.value)
      if (node.tag === '!Ref') node.value = lookUp(text)
      if (node.tag === '!Sub') node.value = text.replace(/\$\{(.+?)\}/g, (_, key) => lookUp(key))
    },
  })
  return document.toJS()
}

/** Decides as IAM does for an identity's policy: it needs an Allow, and any Deny wins. */
export function allows(policy: readonly Statement[], { action, resource }: Access): boolean {
  const effects = policy
    .filter(
      ({ Action = '*', NotAction = [], Resource }) =>
        matches(Action, action) && !matches(NotAction, action) && matches(Resource, resource),
    )
    .map(({ Effect, Condition }) => {
      if (Condition) throw new Error("this test can't evaluate a condition")
      return Effect
    })
  return effects.includes('Allow') && !effects.includes('Deny')
}

/** Lists each pair of an action and a resource that a policy allows, with their wildcards. */
export function grantsOf(policy: readonly Statement[]): Access[] {
  return policy
    .filter(({ Effect }) => Effect === 'Allow')
    .flatMap(({ Action = '*', Resource }) =>
      [Action]
        .flat()
        .flatMap((action) => [Resource].flat().map((resource) => ({ action, resource }))),
    )
}

/** Tells whether a text matches one of IAM's patterns. */
export function matches(patterns: string | string[], text: string): boolean {
  return [patterns].flat().some((pattern) => {
    const source = pattern.replace(/[.+]/g, '\\$&').replaceAll('?', '.').replaceAll('*', '.*')
    return new RegExp(`^${source}$`).test(text)
  })
}
