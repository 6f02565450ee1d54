import Foundation

/// The bytes of an export's file, in any format. Standard input can be read only once.
struct ExportInput {
  private struct Header: Decodable { let tercetExport: Int }

  let needsPassphrase: Bool
  private let path: String
  private let data: Data

  init(_ path: String) throws {
    let handle = path == "-" ? FileHandle.standardInput : FileHandle(forReadingAtPath: path)
    guard let data = try? handle?.readToEnd() else {
      throw CommandFailure(.error, "\(path) cannot be read, or is empty")
    }
    let format = try? JSONDecoder().decode(Header.self, from: data).tercetExport
    if let format, format > PassphraseExportFile.format {
      throw CommandFailure(.error, "\(path) has format \(format); upgrade `tercet`")
    }
    self.path = path
    self.data = data
    needsPassphrase = format == PassphraseExportFile.format
  }

  func decode<File: Decodable>(_ type: File.Type) throws -> File {
    guard let file = try? JSONDecoder().decode(type, from: data) else {
      throw CommandFailure(.error, "\(path) is not a complete file of `tercet cluster export`")
    }
    return file
  }
}
