test('byte arrays are equal only if their lengths and contents are', () => {
  const bytes = Uint8Array.of(0, 1, 2, 3);
  expect({ value: bytes.subarray(1, 3) }).toEqual({ value: Uint8Array.of(1, 2) });
  expect({ value: bytes }).not.toEqual({ value: Uint8Array.of(0, 1, 2, 4) });
  expect(bytes).not.toEqual(bytes.subarray(0, 3));
  expect(bytes).not.toStrictEqual(Buffer.from(bytes));
});
