#pragma once
// The placeholders in a sink's `on_create`. Pure.
#include <string>
#include <string_view>

namespace edgelog::connect {

// {table} becomes `quoted`, the table as SQL names it; '{table}' a string of that; and {table_name} the bare `name`, to
// build other names from within double quotes. Other braces stay, since SQL has its own.
std::string with_table(std::string_view statement, std::string_view name, std::string_view quoted);

}  // namespace edgelog::connect
