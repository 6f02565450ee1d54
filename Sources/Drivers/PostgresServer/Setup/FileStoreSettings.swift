/// The settings of a store's database. They win over the stack file's `parameters`, `ALTER SYSTEM` and `ALTER ROLE ALL`,
/// which are meant for the site.
enum FileStoreSettings {
  /// Only a superuser can set this parameter, so it tells a store from a user's database of the same name.
  static let mark = "log_parameter_max_length=0"

  /// An error that JuiceFS does not retry reaches the application as EIO. It recognises errors by their English text.
  private static let behaviour = [
    "statement_timeout=0", "lock_timeout=0", "idle_session_timeout=0",
    "idle_in_transaction_session_timeout=0", "transaction_timeout=0", "temp_file_limit=-1",
    "default_transaction_isolation=read committed", "default_transaction_read_only=off",
    "default_transaction_deferrable=off", "synchronous_commit=on", "exit_on_error=off", "lc_messages=C",
    "search_path=public", "default_tablespace=", "default_table_access_method=heap", "client_encoding=UTF8",
    "standard_conforming_strings=on", "quote_all_identifiers=off", "bytea_output=hex", "datestyle=ISO",
    "timezone=UTC", "jit=off",
  ]

  /// The statements' parameters, and the details of their errors, are the files' names and contents.
  private static let logging = [
    mark, "log_parameter_max_length_on_error=0", "log_error_verbosity=terse", "log_statement=none",
    "log_duration=off", "log_min_duration_statement=-1", "log_min_duration_sample=-1",
    "log_transaction_sample_rate=0", "debug_print_plan=off", "auto_explain.log_min_duration=-1",
    "pgaudit.log_parameter=off",
  ]

  /// The statements that give the database `$1` the settings that it lacks. An operator's other settings stay.
  static let corrections = """
    SELECT format('ALTER DATABASE %I SET %s = %L', $1::text, parameter, split_part(entry, '=', 2))
    FROM unnest(ARRAY['\((behaviour + logging).joined(separator: "', '"))']) AS entry,
      split_part(entry, '=', 1) AS parameter
    WHERE (parameter LIKE '%.%' OR current_setting(parameter, true) IS NOT NULL) AND lower(entry) NOT IN (
      SELECT lower(unnest(setconfig)) FROM pg_db_role_setting JOIN pg_database ON oid = setdatabase
      WHERE datname = $1 AND setrole = 0)
    """
}
