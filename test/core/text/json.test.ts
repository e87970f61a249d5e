import { expect, test } from '@jest/globals'
import { isBrokenJson } from '../../../src/core/text/json.js'

test.each([
  '{password:TEST-one}',
  '{password:TEST-one',
  '{password=TEST-one}',
  '"password":"TEST-one"}',
  '[{"password":"TEST-one"}]',
  "'{password:TEST-one}'",
  "{'password': 'TEST-one'}",
  '{“password”: “TEST-one”}',
  '{\\"password\\":\\"TEST-one\\"}',
  '"{\\"password\\":\\"TEST-one\\"}"',
  '{"password":"TEST-one",}',
  '{"password":"TEST-one"',
  '{"password" "TEST-one"}',
  '\ufeff{\r\n  // Ours\r\n  "password": "TEST-one"\r\n}\r\n',
])('%j is broken JSON', (text) => {
  expect(isBrokenJson(text)).toBe(true)
})

test.each([
  '\ufeff {"password": "TEST-one"}\n',
  '{}',
  '{TEST-one}',
  '{TEST:one',
  '#Password=TEST',
  '{"TEST-one',
  'admin:{TEST-one}',
])("%j isn't broken JSON", (text) => {
  expect(isBrokenJson(text)).toBe(false)
})
